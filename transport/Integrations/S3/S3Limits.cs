namespace DEngine.S3;

/// <summary>The times and sizes of the work with S3. Tests lower them.</summary>
internal sealed record S3Limits
{
    /// <summary>S3's own limit for one file.</summary>
    public const int PartsMax = 10_000;

    public static readonly S3Limits Default = new();

    /// <summary>A call fails when no byte has moved for so long. There is no limit on its whole time, so a slow link succeeds.</summary>
    public TimeSpan Silence { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The same while the server joins the parts of a large file. Some servers copy them, and send nothing meanwhile.</summary>
    public TimeSpan JoiningSilence { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>The files that one page of a listing names.</summary>
    public int PageFiles { get; init; } = 1000;

    /// <summary>The files that one call deletes: so few that a slow server answers within <see cref="Silence"/>.</summary>
    public int BatchFiles { get; init; } = 100;

    /// <summary>
    /// The size of an upload's part, counted from 1. A part is held in memory, and a file's length is not known in advance, so parts grow: 8 MiB for the first
    /// 7.8 GiB, 32 MiB at most up to 210 GiB, and 128 MiB up to the end at 460 GiB.
    /// </summary>
    public static int PartBytes(int number) => (number switch { <= 1000 => 8, <= 2000 => 16, <= 8000 => 32, _ => 128 }) << 20;
}
