namespace DEngine.Simulation.CommandLine;

/// <summary>The exit codes of the process.</summary>
internal static class ExitCodes
{
    /// <summary>The command succeeded, and its checks passed.</summary>
    public const int Done = 0;

    /// <summary>A check did not pass: it found a violation, or could not prove anything.</summary>
    public const int CheckFailed = 1;

    /// <summary>The arguments are invalid, or a file cannot be read or parsed.</summary>
    public const int UsageError = 2;

    /// <summary>A signal stopped a sweep before it had run every seed. A shell reports the same code for Ctrl+C.</summary>
    public const int Stopped = 130;
}
