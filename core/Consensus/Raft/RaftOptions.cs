using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Raft;

/// <summary>The Raft settings of one node. All durations are measured on the node's monotonic clock.</summary>
internal sealed record RaftOptions
{
    /// <summary>
    /// The largest relative error in a clock's rate that leases tolerate: 5%. Quartz clocks drift by 0.01%, and the clocks of virtual machines by more.
    /// </summary>
    public const double ClockDriftMax = 0.05;

    /// <summary>
    /// The shortest time that a node waits for a leader before it campaigns. It is also how long a follower denies its vote to others after hearing from a
    /// leader.
    /// </summary>
    public TimeSpan ElectionTimeoutMin { get; init; } = TimeSpan.FromMilliseconds(1000);

    /// <summary>The longest time that a node waits for a leader before it campaigns. It must be greater than <see cref="ElectionTimeoutMin"/>.</summary>
    public TimeSpan ElectionTimeoutMax { get; init; } = TimeSpan.FromMilliseconds(2000);

    /// <summary>The time between heartbeats. It must be less than half of <see cref="ElectionTimeoutMin"/> (BUGS E15).</summary>
    public TimeSpan HeartbeatInterval { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// How long a confirmed round lets the leader serve reads without contacting its followers. It must be less than <see cref="LeaseDurationMax"/>.
    /// </summary>
    public TimeSpan LeaseDuration { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>The maximum number of entries in one AppendRequest. It must be at least 1.</summary>
    public int AppendEntriesMax { get; init; } = 1000;

    /// <summary>The maximum size of the entries in one AppendRequest, in bytes. A single larger entry is still sent.</summary>
    public int AppendBytesMax { get; init; } = 1024 * 1024;

    /// <summary>The maximum number of unacknowledged AppendRequests to one follower. It must be at least 1.</summary>
    public int InflightMessagesMax { get; init; } = 256;

    /// <summary>The maximum size of the unacknowledged entries to one follower, in bytes.</summary>
    public long InflightBytesMax { get; init; } = 16 * 1024 * 1024;

    /// <summary>The number of entries by which a learner may lag and still be promoted to a voter. It must not be negative.</summary>
    public long LearnerLagMax { get; init; } = 1000;

    /// <summary>
    /// How long a promotable learner may make no progress before it is removed. It is reported after half that time. The value must be positive.
    /// </summary>
    public TimeSpan StaleLearnerTimeout { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>
    /// Whether a node with an empty data directory may help to form a cluster. If false, it waits for the members of an existing cluster (Z6).
    /// </summary>
    public bool Bootstrap { get; init; } = true;

    /// <summary>
    /// How long a sole voter with an empty data directory waits before it forms a cluster (Z6). It must exceed the interval at which peers reconnect, or be
    /// zero if the node cannot have had peers.
    /// </summary>
    internal TimeSpan FormingDelay { get; init; }

    /// <summary>
    /// The newest feature level that this node announces and can read, from <see cref="FeatureLevel.First"/> to <see cref="FeatureLevel.Newest"/>. Tests lower
    /// it to write the data of an older release.
    /// </summary>
    public FeatureLevel KnownLevel { get; init; } = FeatureLevel.Newest;

    /// <summary>
    /// How long a member must have responded from an empty data directory before the leader replaces it (Z15). This is the setting
    /// <c>replace_empty_after_secs</c>. If it is zero, only an operator replaces members.
    /// </summary>
    internal TimeSpan ReplaceEmptyAfter { get; init; }

    /// <summary>
    /// How long a new commit index may wait for the next append to carry it, while writes arrive in quick succession. If zero, it never waits.
    /// </summary>
    internal TimeSpan CommitNoticeDelay { get; init; }

    /// <summary>
    /// How long appends and confirmation rounds may be delayed for a follower that the quorum does not need. If zero, every follower gets them immediately.
    /// </summary>
    internal TimeSpan SpareInterval { get; init; }

    /// <summary>How long a leader may hold a write, so that it is stored and sent in one batch with later writes. If zero, no write is held.</summary>
    internal TimeSpan GatherInterval { get; init; }

    /// <summary>Limits that the simulator lowers, so that small runs exercise the same code paths as large ones.</summary>
    internal StepLimits Limits { get; init; }

    /// <summary>The number of confirmation rounds whose start time a leader remembers. It must be a power of two.</summary>
    internal int RoundsRemembered { get; init; } = 256;

    /// <summary>
    /// The upper bound for <see cref="LeaseDuration"/>. A leader whose clock is slow by <see cref="ClockDriftMax"/> must see its lease expire before a follower
    /// whose clock is fast by the same amount stops protecting it (R3). With a timeout of 1000 ms and a drift of 5%, the bound is 904 ms.
    /// </summary>
    public TimeSpan LeaseDurationMax => LeaseUnder(ElectionTimeoutMin);

    /// <summary>A learner has caught up if it has every entry that is older than this, however many newer ones are in transit.</summary>
    internal TimeSpan CatchUpTime => ElectionTimeoutMin;

    /// <summary>Returns the longest lease that is safe if a follower protects its leader for the given time.</summary>
    internal static TimeSpan LeaseUnder(TimeSpan protection) => protection * ((1 - ClockDriftMax) / (1 + ClockDriftMax));

    /// <summary>Throws <see cref="ArgumentException"/> naming the first option that is out of range.</summary>
    public void Validate()
    {
        Check(ElectionTimeoutMin > TimeSpan.Zero, nameof(ElectionTimeoutMin), "must be above 0");
        Check(ElectionTimeoutMax > ElectionTimeoutMin, nameof(ElectionTimeoutMax), "must be above ElectionTimeoutMin");
        Check(HeartbeatInterval > TimeSpan.Zero, nameof(HeartbeatInterval), "must be above 0");
        Check(HeartbeatInterval < ElectionTimeoutMin / 2, nameof(HeartbeatInterval), "must be below half of ElectionTimeoutMin");
        Check(LeaseDuration < LeaseDurationMax, nameof(LeaseDuration), "must be below ElectionTimeoutMin less the drift bound");
        Check(AppendEntriesMax > 0, nameof(AppendEntriesMax), "must be above 0");
        Check(AppendBytesMax > 0, nameof(AppendBytesMax), "must be above 0");
        Check(InflightMessagesMax > 0, nameof(InflightMessagesMax), "must be above 0");
        Check(InflightBytesMax > 0, nameof(InflightBytesMax), "must be above 0");
        Check(StaleLearnerTimeout > TimeSpan.Zero, nameof(StaleLearnerTimeout), "must be above 0");
        Check(LearnerLagMax >= 0, nameof(LearnerLagMax), "must be 0 or above");
        Check(KnownLevel >= FeatureLevel.First && !KnownLevel.IsNewer, nameof(KnownLevel), "must be a level that this program knows");
    }

    private static void Check(bool allowed, string option, string rule)
    {
        if (!allowed) throw new ArgumentException($"{option} {rule}.", option);
    }
}
