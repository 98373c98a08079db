using System.Text;

namespace DEngine.Server.CommandLine.Access;

/// <summary>Reads a password from the keyboard without showing it.</summary>
internal static class SecretPrompt
{
    private const char ControlC = '\u0003', ControlD = '\u0004';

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
