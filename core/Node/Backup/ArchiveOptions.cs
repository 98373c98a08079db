using DEngine.Protocol.Identity;

namespace DEngine.Core.Archive;

/// <summary>When a leader writes to the archive, and how long files stay there.</summary>
internal sealed record ArchiveOptions
{
    public const int DefaultFilesPerMerge = 16;

    private const int PausesPerMergePause = 600;
    private const int FilesPerListingCall = 1000;
    private const int SurveyIntervalsMax = 16;

    private static readonly TimeSpan DefaultRunInterval = TimeSpan.FromSeconds(5);

    /// <summary>Nothing is written below this level. Entries wait in the log meanwhile.</summary>
    public FeatureLevel LevelMin { get; init; } = FeatureLevel.Fourth;

    /// <summary>The longest that an entry waits for its run to begin, while the archive keeps up.</summary>
    public TimeSpan RunInterval { get; init; } = DefaultRunInterval;

    /// <summary>Entries that wait for the archive take disk space. When that is short, a longer interval does not count.</summary>
    public TimeSpan RunIntervalOnShortDisk => RunInterval < DefaultRunInterval ? RunInterval : DefaultRunInterval;

    /// <summary>The longest that entries wait which only record elapsed time.</summary>
    public TimeSpan IdleRunInterval { get; init; } = TimeSpan.FromMinutes(15);

    /// <summary>The most that one run holds, unless it is a single entry. A run begins early when half of this has gathered.</summary>
    public int RunBytesMax { get; init; } = 8 << 20;

    public TimeSpan FullInterval { get; init; } = TimeSpan.FromHours(24);

    /// <summary>A full backup is taken early after so many bytes of runs, or four times the state if that is more. This bounds the time of a restore.</summary>
    public long BytesBetweenFullsMin { get; init; } = 1L << 30;

    /// <summary>Every point of this period stays restorable; zero: no file is deleted.</summary>
    public TimeSpan Period { get; init; } = TimeSpan.FromDays(7);

    /// <summary>Which full backups stay beyond the period, from feature level 0.5 on.</summary>
    public MonthlyRetention Monthly { get; init; }

    /// <summary>So many files of one tier become one file, from feature level 0.5 on; 0: none is merged.</summary>
    public int FilesPerMerge { get; init; } = DefaultFilesPerMerge;

    /// <summary>The pause after a merge has failed. The cause is often a permission, which lasts.</summary>
    public TimeSpan MergePause => Pause * PausesPerMergePause;

    /// <summary>How often the leader lists a small archive, to delete old files and to notice lost ones.</summary>
    public TimeSpan SurveyInterval { get; init; } = TimeSpan.FromMinutes(90);

    /// <summary>The shortest pause after a failure, and the interval at which followers are told how far the archive reaches.</summary>
    public TimeSpan Pause { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>A listing that takes more calls comes more seldom, so the calls of a day stay about the same. By default a day is the longest.</summary>
    public TimeSpan SurveyIntervalAfter(int histories, long files) => SurveyInterval * Math.Clamp(histories + (files / FilesPerListingCall), 1, SurveyIntervalsMax);

    /// <summary>The least time until a failed write causes another listing: none after a listing of one call, and by default ten minutes for each further call.</summary>
    public TimeSpan ResurveyPauseAfter(long files) => SurveyInterval / 9 * (files / FilesPerListingCall);
}

/// <summary>Keeps the first full backup of each of the last months that have one.</summary>
/// <param name="Months">How many; 0: none.</param>
/// <param name="MonthLength">Zero: the months of the calendar, in UTC. The simulator has shorter ones.</param>
internal readonly record struct MonthlyRetention(int Months, TimeSpan MonthLength = default);
