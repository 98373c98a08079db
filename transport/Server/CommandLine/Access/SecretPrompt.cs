using System.Text;
using DEngine.Server.CommandLine.Shared;
using DEngine.Store;

namespace DEngine.Server.CommandLine.Access;

/// <summary>Reads a password from the keyboard without showing it.</summary>
internal static class SecretPrompt
{
    private const char ControlC = '\u0003', ControlD = '\u0004';

    /// <summary>Asks twice at a terminal, and else reads one line of standard input.</summary>
    /// <exception cref="CommandFailedException">There is none, it is no UTF-8, or the two differ.</exception>
    public static string ReadNewPassword(Terminal terminal, string user, bool mayAsk = true)
    {
        if (terminal.AskSecret is not { } ask || !mayAsk)
        {
            using StreamReader input = new(terminal.In, Encoding.UTF8, leaveOpen: true);
            if (input.ReadLine() is not { Length: > 0 } line) throw WrongUse("the password is missing: provide it as one line on standard input");
            if (PasswordText.IsMisread(line)) throw WrongUse($"the password on standard input {PasswordText.Misread}; save its file as UTF-8");

            // UTF-16 without a byte order mark passes for UTF-8.
            return line.Contains('\0', StringComparison.Ordinal)
                ? throw WrongUse("the password on standard input contains a zero byte, so it may be UTF-16; save its file as UTF-8")
                : line;
        }

        string password = ask($"New password for {ScreenText.Quote(user)}: ") is { Length: > 0 } typed ? typed : throw WrongUse("no password was typed");
        if (PasswordText.IsMisread(password)) throw WrongUse($"the typed password {PasswordText.Misread}; set the terminal to UTF-8");
        return ask("Confirm the password: ") == password ? password : throw WrongUse("the passwords do not match");

        static CommandFailedException WrongUse(string message) => new(ExitCode.WrongUse, $"{message}. Nothing was changed.");
    }

    /// <returns>Null: the person has given up.</returns>
    public static string? Ask(TextWriter screen, string question)
    {
        // The signal would wait for the command to end, and the command for a key.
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

    /// <summary>A tab may be part of a pasted password, and a character beyond U+FFFF comes as two keys.</summary>
    internal static void Type(ConsoleKeyInfo key, StringBuilder typed)
    {
        if (key.Key == ConsoleKey.Backspace) typed.Length = Math.Max(0, typed.Length - (typed.Length > 0 && char.IsLowSurrogate(typed[^1]) ? 2 : 1));
        else if (key.KeyChar == '\t' || !char.IsControl(key.KeyChar)) typed.Append(key.KeyChar);
    }
}
