namespace DEngine.Server.CommandLine.Shared;

/// <summary>Asks the user to confirm a change to the store.</summary>
internal static class Confirmation
{
    /// <summary>Prints a question, and returns whether the user has typed yes. Input must be interactive.</summary>
    public static async Task<bool> AskAsync(Terminal terminal, string question, CancellationToken cancellationToken)
    {
        terminal.Error.Write($"{question} Type yes: ");
        using StreamReader input = new(terminal.In, leaveOpen: true);

        // Reading from the keyboard cannot be canceled, so Ctrl+C only ends the wait for it.
        string? response = await Task.Run(input.ReadLine, CancellationToken.None).WaitAsync(cancellationToken).ConfigureAwait(false);
        return response?.Trim().ToUpperInvariant() is "YES" or "Y";
    }
}
