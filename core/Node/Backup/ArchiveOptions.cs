namespace DEngine.Core.Archive;

/// <summary>
/// Determines when a leader writes to the backup archive, and how long files stay there. The archive holds full backups and runs, which are files of
/// consecutive log entries.
/// </summary>
internal sealed record ArchiveOptions
{
    public const int DefaultFilesPerMerge = 16;

    private const int PausesPerMergePause = 600;
    private const int FilesPerListingCall = 1000;
    private const int SurveyIntervalsMax = 16;

    private static readonly TimeSpan DefaultRunInterval = TimeSpan.FromSeconds(5);

    /// <summary>The maximum time that an entry waits for its run to begin, as long as the archive keeps up.</summary>
    public TimeSpan RunInterval { get; init; } = DefaultRunInterval;

    /// <summary>
    /// The run interval while disk space is low. Entries that wait for the archive use disk space, so an interval longer than the default is then ignored.
    /// </summary>
    public TimeSpan RunIntervalOnShortDisk => RunInterval < DefaultRunInterval ? RunInterval : DefaultRunInterval;

    /// <summary>The maximum time that entries wait if they only record elapsed time.</summary>
    public TimeSpan IdleRunInterval { get; init; } = TimeSpan.FromMinutes(15);

    /// <summary>The maximum size of a run, unless it consists of a single entry. A run begins early when half of this size has accumulated.</summary>
    public int RunBytesMax { get; init; } = 8 << 20;

    public TimeSpan FullInterval { get; init; } = TimeSpan.FromHours(24);

    /// <summary>
    /// The total size of runs after which a full backup is taken early. Four times the size of the state is used instead if that is larger. This bounds the
    /// duration of a restore.
    /// </summary>
    public long BytesBetweenFullsMin { get; init; } = 1L << 30;

    /// <summary>The retention period, within which every point stays restorable. If it is zero, no file is deleted.</summary>
    public TimeSpan Period { get; init; } = TimeSpan.FromDays(7);

    /// <summary>Determines which full backups are kept beyond the retention period, from feature level 0.5.</summary>
    public MonthlyRetention Monthly { get; init; }

    /// <summary>
    /// The number of files of one tier (merge level) that are merged into one file of the next tier, from feature level 0.5. If it is 0, no files are merged.
    /// </summary>
    public int FilesPerMerge { get; init; } = DefaultFilesPerMerge;

    /// <summary>The pause after a merge has failed. It is long because the cause is often a missing permission, which does not resolve itself.</summary>
    public TimeSpan MergePause => Pause * PausesPerMergePause;

    /// <summary>How often the leader lists a small archive, to delete old files and to notice lost ones.</summary>
    public TimeSpan SurveyInterval { get; init; } = TimeSpan.FromMinutes(90);

    /// <summary>The minimum pause after a failure, and the interval at which followers are notified of how far the archive reaches.</summary>
    public TimeSpan Pause { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Returns the interval until the next listing. A listing that takes more calls is done less often, so that the number of calls per day stays about the
    /// same. By default, the longest interval is one day.
    /// </summary>
    public TimeSpan SurveyIntervalAfter(int histories, long files) =>
        SurveyInterval * Math.Clamp(histories + (files / FilesPerListingCall), 1, SurveyIntervalsMax);

    /// <summary>
    /// Returns the minimum time until a failed write triggers another listing. It is zero after a listing that took one call, and by default ten minutes for
    /// each further call.
    /// </summary>
    public TimeSpan ResurveyPauseAfter(long files) => SurveyInterval / 9 * (files / FilesPerListingCall);
}

/// <summary>Keeps the first full backup of each of the last months that have one.</summary>
/// <param name="Months">The number of months, or 0 to keep no monthly backups.</param>
/// <param name="MonthLength">The length of a month, or zero for calendar months in UTC. The simulator uses shorter months.</param>
internal readonly record struct MonthlyRetention(int Months, TimeSpan MonthLength = default);
