using System.Text;
using DEngine.Server.CommandLine.Shared;
using DEngine.Store;

namespace DEngine.Server.CommandLine.Access;

/// <summary>Reads a password from the keyboard without showing it.</summary>
internal static class SecretPrompt
{
    private const char ControlC = '\u0003', ControlD = '\u0004';

    /// <summary>Reads a new password. It prompts twice at a terminal, and otherwise reads one line from standard input.</summary>
    /// <exception cref="CommandFailedException">The password is missing or is not valid UTF-8, or the two entries differ.</exception>
    public static string ReadNewPassword(Terminal terminal, string user, bool mayAsk = true)
    {
        if (terminal.AskSecret is not { } ask || !mayAsk)
        {
            using StreamReader input = new(terminal.In, Encoding.UTF8, leaveOpen: true);
            if (input.ReadLine() is not { Length: > 0 } line) throw UsageError("the password is missing: provide it as one line on standard input");
            if (PasswordText.IsMisread(line)) throw UsageError($"the password on standard input {PasswordText.Misread}; save its file as UTF-8");

            // UTF-16 without a byte order mark can be mistaken for UTF-8.
            return line.Contains('\0', StringComparison.Ordinal)
                ? throw UsageError("the password on standard input contains a zero byte, so it may be UTF-16; save its file as UTF-8")
                : line;
        }

        string password = ask($"New password for {ScreenText.Quote(user)}: ") is { Length: > 0 } typed ? typed : throw UsageError("no password was typed");
        if (PasswordText.IsMisread(password)) throw UsageError($"the typed password {PasswordText.Misread}; set the terminal to UTF-8");
        return ask("Confirm the password: ") == password ? password : throw UsageError("the passwords do not match");

        static CommandFailedException UsageError(string message) => new(ExitCode.UsageError, $"{message}. Nothing was changed.");
    }

    /// <returns>The password, or null if the user canceled.</returns>
    public static string? Ask(TextWriter screen, string question)
    {
        // Otherwise, the Ctrl+C handler would wait for the command to end, while the command waits for a key.
        Console.TreatControlCAsInput = true;
        try
        {
            screen.Write(question);
            StringBuilder typed = new();
            while (Console.ReadKey(intercept: true) is { Key: not ConsoleKey.Enter } key)
            {
                if (key.KeyChar is ControlC or ControlD) return null;
                Type(key, typed);
            }

            return typed.ToString();
        }
        finally
        {
            Console.TreatControlCAsInput = false;
            screen.WriteLine();
        }
    }

    /// <summary>
    /// Applies one key press to the password. A tab may be part of a pasted password, and a character above U+FFFF arrives as two key presses.
    /// </summary>
    internal static void Type(ConsoleKeyInfo key, StringBuilder typed)
    {
        if (key.Key == ConsoleKey.Backspace) typed.Length = Math.Max(0, typed.Length - (typed.Length > 0 && char.IsLowSurrogate(typed[^1]) ? 2 : 1));
        else if (key.KeyChar == '\t' || !char.IsControl(key.KeyChar)) typed.Append(key.KeyChar);
    }
}
