namespace DEngine.S3;

/// <summary>The timeouts and sizes for S3 operations. Tests lower them.</summary>
internal sealed record S3Limits
{
    /// <summary>S3's limit on the number of parts of one file.</summary>
    public const int PartsMax = 10_000;

    public static readonly S3Limits Default = new();

    /// <summary>
    /// The inactivity timeout: a call fails when no data has been transferred for this long. Its total time is unlimited, so a slow link still succeeds.
    /// </summary>
    public TimeSpan InactivityTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The inactivity timeout while the server assembles the parts of a large file. Some servers copy the parts, and send nothing in the meantime.
    /// </summary>
    public TimeSpan CompletionInactivityTimeout { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>The maximum number of files in one page of a listing.</summary>
    public int PageFiles { get; init; } = 1000;

    /// <summary>
    /// The maximum number of files that one call deletes. It is low enough for a slow server to respond within <see cref="InactivityTimeout"/>.
    /// </summary>
    public int BatchFiles { get; init; } = 100;

    /// <summary>
    /// Returns the size of an upload's part, where parts are numbered from 1. A part is held in memory, and a file's length is not known in advance, so parts
    /// grow: 8 MiB for the first 7.8 GiB, at most 32 MiB up to 210 GiB, and 128 MiB up to the limit of 460 GiB.
    /// </summary>
    public static int PartBytes(int number) => (number switch { <= 1000 => 8, <= 2000 => 16, <= 8000 => 32, _ => 128 }) << 20;
}
