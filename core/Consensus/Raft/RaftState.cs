using DEngine.Core.Identity;
using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Reads;
using DEngine.Core.Replication;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Raft;

/// <summary>
/// The state that a node keeps in every role, and that outlives a term. <see cref="RaftNode"/> creates it, and shares it with the current term's
/// <see cref="Leaders.LeaderState"/>. The term, the vote and the role are not part of it, because only <see cref="RaftNode"/> may change them.
/// </summary>
internal sealed class RaftState
{
    public RaftState(NodeId id, RaftOptions options, SnapshotPolicy snapshotPolicy, RaftLog log, SnapshotId snapshot, TimeSpan now)
    {
        (Id, Options, SnapshotPolicy, Log, Snapshot, Now) = (id, options, snapshotPolicy, log, snapshot, now);
        Gate = new PeerGate(options.ElectionTimeoutMin);
        Rounds = new ConfirmationRounds(options.RoundsRemembered);
        Backlog = new LogBacklog(log, files: null, () => Effects.Snapshots);
        Offers = new OfferedState(() => Effects.Snapshots);
        SnapshotSender = new SnapshotSender(snapshotPolicy, options.Limits);
    }

    public NodeId Id { get; }

    public RaftOptions Options { get; }

    public SnapshotPolicy SnapshotPolicy { get; }

    /// <summary>The monotonic time of the input that is being handled.</summary>
    public TimeSpan Now { get; private set; }

    public Effects Effects { get; } = new();

    public RaftLog Log { get; }

    public required Commitment Commitment { get; init; }

    public required MembershipHistory Memberships { get; init; }

    public required LocalDisk Disk { get; init; }

    /// <summary>What each peer has said about its data directory and its release.</summary>
    public PeerGate Gate { get; }

    /// <summary>Round numbers continue across terms, so that a late response can never be mistaken for a current one.</summary>
    public ConfirmationRounds Rounds { get; }

    /// <summary>Linearizable reads. They outlive a term, because their callers still need a response after the leader has stepped down.</summary>
    public ReadQueue Reads { get; } = new();

    /// <summary>The newest snapshot that is durable on this node.</summary>
    public SnapshotId Snapshot { get; private set; }

    /// <summary>
    /// Whether <see cref="Snapshot"/> is a checkpoint, which refers to this node's own pages and so cannot be sent. Followers then get a snapshot
    /// that the leader generates from its live state: see <see cref="Offers"/>.
    /// </summary>
    public bool HasCheckpoint { get; private set; }

    /// <summary>Compacted entries that are kept on disk for lagging followers. Their files are deleted after the leader has stepped down.</summary>
    public LogBacklog Backlog { get; private set; }

    /// <summary>
    /// The offer: a snapshot that a leader generates from its live state while it sends it, because it has no file that a follower could use.
    /// </summary>
    public OfferedState Offers { get; }

    /// <summary>Counts disk reads for followers, which can still be in progress when a term ends.</summary>
    public SnapshotSender SnapshotSender { get; }

    /// <summary>The latest configuration in the log, whether it is committed or not.</summary>
    public Membership Membership => Memberships.Current;

    public long MembershipIndex => Memberships.CurrentIndex;

    public long CommitIndex => Commitment.Index;

    /// <summary>The position of the last committed entry.</summary>
    public LogPosition Committed
    {
        get
        {
            bool isKnown = Log.TryTermAt(CommitIndex, out long term);
            Invariant.Holds(isKnown, "the term of the entry at the commit index is known", CommitIndex, Log.Base);
            return new LogPosition(term, CommitIndex);
        }
    }

    /// <summary>Whether this node is a quorum by itself.</summary>
    public bool IsAlone => Membership.IsAlone(Id);

    public void AdvanceTo(TimeSpan now)
    {
        Invariant.Holds(now >= Now, "the monotonic clock never goes backward", now, Now);
        Now = now;
    }

    public void SetSnapshot(SnapshotId snapshot, bool isCheckpoint) => (Snapshot, HasCheckpoint) = (snapshot, isCheckpoint);

    /// <summary>Must be called before the first input.</summary>
    public void UseBacklogFiles(IBacklogFiles? files) => Backlog = new LogBacklog(Log, files, () => Effects.Snapshots);

    /// <summary>Whether a peer runs a release that cannot read the cluster's feature level.</summary>
    public bool IsOutdated(NodeId peer) => LevelOf(peer) is var level && level < Membership.Level && level != FeatureLevel.None;

    /// <summary>The feature level that a peer announced with its last message.</summary>
    public FeatureLevel LevelOf(NodeId peer) => Gate.StampOf(peer).Incarnation.Level;

    public void Report(NodeEvent happened) => Effects.Events.Add(happened);

    /// <summary>
    /// Leaders and candidates treat an outdated peer as if it were down, because it would vote and confirm rounds but never accept an entry. So if a majority
    /// is downgraded before a new feature level is committed, the leader steps down, and the older nodes elect a leader that overwrites the new level (Z14).
    /// </summary>
    public void ReportOutdated(NodeId peer) => Report(new OutdatedProgram(peer, LevelOf(peer), Membership.Level));
}
