namespace DEngine.Server.CommandLine;

/// <summary>The exit codes of the commands.</summary>
internal static class ExitCode
{
    public const int Done = 0;

    /// <summary>A negative result, such as a missing key or a failed comparison.</summary>
    public const int No = 1;

    /// <summary>A usage error, such as invalid arguments, an invalid configuration, or a port that is in use.</summary>
    public const int UsageError = 2;

    /// <summary>The cluster could not be reached, or gave no definite response.</summary>
    public const int Unreachable = 3;

    /// <summary>The node had to stop, because its storage failed or an invariant was violated (EX_SOFTWARE in sysexits).</summary>
    public const int Fatal = 70;
}
