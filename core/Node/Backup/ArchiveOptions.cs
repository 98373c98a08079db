namespace DEngine.Core.Archive;

/// <summary>When a leader writes to the archive, and how long files stay there.</summary>
internal sealed record ArchiveOptions
{
    private static readonly TimeSpan DefaultRunInterval = TimeSpan.FromSeconds(5);

    /// <summary>The longest that an entry waits for its run to begin, while the archive keeps up.</summary>
    public TimeSpan RunInterval { get; init; } = DefaultRunInterval;

    /// <summary>Entries that wait for the archive take disk space. When that is short, a longer interval does not count.</summary>
    public TimeSpan RunIntervalOnShortDisk => RunInterval < DefaultRunInterval ? RunInterval : DefaultRunInterval;

    /// <summary>The most that one run holds, unless it is a single entry. A run begins early when half of this has gathered.</summary>
    public int RunBytesMax { get; init; } = 8 << 20;

    public TimeSpan FullInterval { get; init; } = TimeSpan.FromHours(24);

    /// <summary>A full backup is taken early after so many bytes of runs, or four times the state if that is more. This bounds the time of a restore.</summary>
    public long BytesBetweenFullsMin { get; init; } = 1L << 30;

    /// <summary>Every point of this period stays restorable; zero: no file is deleted.</summary>
    public TimeSpan Period { get; init; } = TimeSpan.FromDays(7);

    /// <summary>How often the leader lists the archive, to delete old files and to notice lost ones.</summary>
    public TimeSpan SurveyInterval { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>The shortest pause after a failure, and the interval at which followers are told how far the archive reaches.</summary>
    public TimeSpan Pause { get; init; } = TimeSpan.FromSeconds(1);
}
