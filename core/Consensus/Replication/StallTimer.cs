namespace DEngine.Core.Replication;

/// <summary>
/// Measures how long one follower has made no progress. It decides how long the leader keeps entries, a snapshot or a repair for that follower.
/// </summary>
/// <param name="electionTimeout">The longest election timeout, which is the unit of all limits here.</param>
internal sealed class StallTimer(TimeSpan electionTimeout)
{
    /// <summary>
    /// A healthy follower may make no progress for this many election timeouts. That allows for a restart, after which it resumes where it stopped.
    /// </summary>
    private const int LimitTimeouts = 20;

    /// <summary>The limit for a leader that has a reason to hurry: its disk is low on space, or a smaller snapshot is available.</summary>
    private const int HurriedTimeouts = 2;

    /// <summary>The slowest rate at which a healthy node installs a snapshot. A follower of release 0.3.0 reports no progress meanwhile.</summary>
    private const long InstalledBytesPerSecondMin = 10 << 20;

    private Sample _last;

    /// <summary>The time without progress.</summary>
    public TimeSpan Elapsed { get; private set; }

    /// <summary>The longest stall of a healthy follower.</summary>
    public TimeSpan Limit => (electionTimeout * LimitTimeouts) + InstallTime;

    public TimeSpan HurriedLimit => electionTimeout * HurriedTimeouts;

    public bool HasExpired => Elapsed > Limit;

    /// <summary>Whether the follower has made progress so recently that even a disk that is low on space keeps a backlog for it.</summary>
    public bool HasRecentProgress => Elapsed <= HurriedLimit + InstallTime;

    /// <summary>The values of the last pass.</summary>
    public ref readonly Sample Last => ref _last;

    private TimeSpan InstallTime => TimeSpan.FromSeconds(_last.StateBytes / InstalledBytesPerSecondMin);

    /// <summary>Advances the timer. Called in every pass of a leader.</summary>
    /// <param name="sample">The current values.</param>
    /// <param name="waitsForLeader">Whether the follower has confirmed every byte that the leader has read for it.</param>
    /// <param name="isStrict">
    /// Normally the timer ignores delays that are not the follower's fault: a restart, or a wait for the leader. During a repair the follower gets no
    /// entries, so only progress beyond the furthest point that it has reached counts.
    /// </param>
    public void Update(Sample sample, bool waitsForLeader, bool isStrict)
    {
        bool hasAdvanced = sample.Match > _last.Match || sample.SnapshotProgress > _last.SnapshotProgress;
        bool isExempt = sample.IsResponding && !isStrict;
        if (hasAdvanced || (isExempt && !_last.IsResponding)) Restart();
        else if (!(isExempt && waitsForLeader)) Elapsed += sample.At - _last.At;
        _last = isStrict ? sample with { SnapshotProgress = Math.Max(sample.SnapshotProgress, _last.SnapshotProgress) } : sample;
    }

    public void Restart() => Elapsed = TimeSpan.Zero;

    /// <summary>Restarts the timer for a repair, whose progress is measured from this value on.</summary>
    public void Restart(long snapshotProgress) => (Elapsed, _last) = (TimeSpan.Zero, _last with { SnapshotProgress = snapshotProgress });

    /// <summary>What the leader observes of a follower in one pass.</summary>
    /// <param name="At">The time of the pass.</param>
    /// <param name="Match">The follower's match index.</param>
    /// <param name="SnapshotProgress">See <see cref="PeerProgress.SnapshotProgress"/>.</param>
    /// <param name="IsResponding">Whether the follower has responded within an election timeout.</param>
    /// <param name="StateBytes">The size of the leader's state.</param>
    public readonly record struct Sample(TimeSpan At, long Match, long SnapshotProgress, bool IsResponding, long StateBytes);
}
