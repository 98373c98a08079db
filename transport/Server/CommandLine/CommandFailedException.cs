namespace DEngine.Server.CommandLine;

/// <summary>The exception that is thrown when a command cannot be executed for a local reason.</summary>
internal sealed class CommandFailedException(int exitCode, string message) : Exception(message)
{
    /// <summary>See <see cref="CommandLine.ExitCode"/>.</summary>
    public int ExitCode { get; } = exitCode;
}
