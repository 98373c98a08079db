using System.Text;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.Access;

/// <summary>Reads a password from the keyboard without showing it.</summary>
internal static class SecretPrompt
{
    private const char ControlC = '\u0003', ControlD = '\u0004';

    /// <summary>Asks twice at a terminal, and else reads one line of standard input.</summary>
    /// <exception cref="CommandFailedException">There is none, or the two differ.</exception>
    public static string ReadNewPassword(Terminal terminal, string user, bool mayAsk = true)
    {
        if (terminal.AskSecret is not { } ask || !mayAsk)
        {
            using StreamReader input = new(terminal.In, Encoding.UTF8, leaveOpen: true);
            return input.ReadLine() is { Length: > 0 } line ? line : throw WrongUse("the password is missing: give it as one line of standard input");
        }

        string password = ask($"New password of {ScreenText.Quote(user)}: ") is { Length: > 0 } typed ? typed : throw WrongUse("no password was typed");
        return ask("The same again: ") == password ? password : throw WrongUse("the two passwords differ");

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
                if (key.Key == ConsoleKey.Backspace) typed.Length = Math.Max(0, typed.Length - 1);
                else if (!char.IsControl(key.KeyChar)) typed.Append(key.KeyChar);
            }

            return typed.ToString();
        }
        finally
        {
            Console.TreatControlCAsInput = false;
            screen.WriteLine();
        }
    }
}
