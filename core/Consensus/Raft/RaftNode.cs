using DEngine.Core.Elections;
using DEngine.Core.Identity;
using DEngine.Core.Leaders;
using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Recovery;
using DEngine.Core.Replication;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Raft;

/// <summary>
/// The Raft state machine of one node. It is pure and single-threaded, and has no I/O, clock or randomness of its own. Its inputs are the <c>On…</c> methods,
/// <see cref="Tick"/>, <see cref="Propose"/> and <see cref="TransferLeadership"/>, each of which takes the current monotonic time. Its outputs accumulate in
/// <see cref="Effects"/> during a pass, which is one iteration of the event loop: any number of inputs, and then <see cref="FinishPass"/>.
/// </summary>
/// <remarks>
/// This class has the term, the vote, elections and the follower's rules. The state of a leader is a <see cref="LeaderState"/>, which lives for one term. Both
/// work on the log and the commit index in <see cref="RaftState"/>. Below, the paper is Ongaro and Ousterhout 2014, and the thesis is Ongaro's dissertation.
/// <code>
/// Figure 2 of the paper
///   State        term, vote and log are durable before a response     SetHardState, SealPersist, OnPersisted
///   All servers  a higher term makes the node a follower              BecomeFollower
///   Append 1     reject an older term                                 TryFollow
///   Append 2     reject if the previous entry is missing              OnAppendRequest, AppendRules.Classify
///   Append 3, 4  truncate at a conflict, and append what is missing   AppendMissing
///   Append 5     follow the leader's commit index                     OnAppendRequest, OnHeartbeat
///   Vote 1, 2    one vote per term, for an up-to-date log             OnVoteRequest, ClassifyVote
///   Followers    campaign after an election timeout                   OnElectionTimeout
///   Candidates   increment the term, and request votes                StartElection
///                become leader with a quorum of votes                 OnVoteResponse, BecomeLeader
///   Leaders      send heartbeats                                      Replicator.BroadcastHeartbeat
///                append a client's command                            LeaderState.Propose
///                send each follower the entries from its next index   Replicator.SendAppends
///                advance or decrement that index                      LeaderState.OnAppendAccepted, Replicator.OnAppendRejected
///                commit an entry of this term that a quorum has       LeaderState.AdvanceCommit, Commitment.TryAdvance
///
/// The thesis
///   3.10         transfer leadership                                  LeaderState.TransferLeadership, OnTimeoutNow
///   4.2.1        a new member catches up before it votes              MembershipChanger.HasCaughtUp
///   4.2.2        a removed leader steps down                          FinishPass
///   4.2.3        a live leader is protected from other candidates     ProtectsLeader
///   4.3          change the membership by joint consensus             MembershipChanger.Change, MembershipChanger.OnCommitted
///   5.1          compact the log, and send a snapshot instead         Compact, SnapshotFeed.Send, OnSnapshotChunk, OnSnapshotReceived
///   6.2          a leader without a quorum steps down                 LeaderState.Tick
///   6.4          a new leader commits an entry first                  BecomeLeader
///                serve reads by ReadIndex or by lease                 RequestRead, LeaderReads.Confirm, TryLeaseRead
///                a follower asks its leader for the read index        NewReadRequest, LeaderReads.IsEndorsed
///   9.6          ask for pre-votes before incrementing the term       StartPreVote, OnPreVoteRequest
///   10.2.1       the leader writes its log while it replicates        LeaderState.AdvanceCommit
/// </code>
/// <see cref="LeaderState"/> outlines how an entry is committed, and <see cref="PeerStage"/> how a lagging or wiped follower catches up. The files Identity,
/// Forming, Recovery, Filling, Abandoned and Witness go beyond both texts: they decide whose vote counts when disks lose data.
/// <para>
/// The caller, <c>core/Node/Node.Pump.cs</c>, writes to the disk, sends the messages and applies committed entries. A tag such as (K3) names an invariant in
/// docs/internals/invariants.md, and one such as (BUGS S3) names an entry in docs/internals/consensus-pitfalls.md.
/// </para>
/// </remarks>
internal sealed partial class RaftNode
{
    private readonly RaftState _state;
    private readonly Timekeeper _time;
    private readonly StepDownBackoff _backoff;
    private DeterministicRandom _random;

    /// <summary>Exists exactly while the node leads.</summary>
    private LeaderState? _leadership;

    /// <summary>
    /// The other members. Each term as leader starts with a new tracker. It is kept after the node steps down, because appends from the same pass have yet to
    /// be encoded, and for that it must be known which recipient is a witness.
    /// </summary>
    private ProgressTracker _peers;

    /// <param name="id">The node's id.</param>
    /// <param name="membership">
    /// The configuration of the snapshot, or the initial one of a new data directory. Configurations in the log take precedence. A node that is not a voter
    /// only follows, except as described at <see cref="MayCampaign"/> and <see cref="IsNeeded"/>.
    /// </param>
    /// <param name="options">The protocol settings, which must be valid.</param>
    /// <param name="hardState">The last durable term and vote.</param>
    /// <param name="log">The durable log. The node takes ownership of it.</param>
    /// <param name="random">The source of randomness for election timeouts and for new ids.</param>
    /// <param name="now">The monotonic time at startup.</param>
    /// <param name="snapshot">The newest snapshot that is durable on this node, or none.</param>
    /// <param name="snapshots">How much of the log is kept and how snapshots are sent, or null for the defaults.</param>
    /// <param name="recovery">Why the log and the vote may lack something that this node has acknowledged, or none.</param>
    /// <param name="directory">
    /// Describes the data directory that holds the log and the vote: its identity, its incarnation, its history until the log names one, and how long the
    /// previous incarnation promised to protect a leader. Most tests pass the default, which disables the identity checks.
    /// </param>
    /// <param name="listed">
    /// The nodes that the configuration file lists, regardless of the log and the snapshot, or null to use <paramref name="membership"/>.
    /// </param>
    /// <param name="committed">The commit index that the log has recorded (D11), or 0 if it has none.</param>
    public RaftNode(
        NodeId id, Membership membership, RaftOptions options, HardState hardState, RaftLog log, DeterministicRandom random, TimeSpan now,
        SnapshotId snapshot = default, SnapshotPolicy? snapshots = null, RecoveryReason recovery = RecoveryReason.None,
        DirectoryStamp directory = default, Membership? listed = null, long committed = 0)
    {
        options.Validate();
        snapshots ??= new SnapshotPolicy();
        snapshots.Validate();
        Invariant.Holds(!id.IsNone, "a node has an id");
        Invariant.Holds(snapshot.Last.Index >= log.Base.Index && snapshot.Last.Index <= log.LastIndex,
            "the snapshot ends in the log (K4)", snapshot.Last, log.Last);
        Invariant.Holds(log.Last.Term <= hardState.Term, "no entry's term exceeds the current term", log.Last, hardState);
        bool isLogComplete = recovery is RecoveryReason.None or RecoveryReason.UnsyncedLost;
        bool isNewDirectory = membership.IsInitial && !directory.Directory.IsNone;
        bool isCommitKnown = committed > 0 || (isLogComplete && log.LastIndex == snapshot.Last.Index && !isNewDirectory);
        _state = new RaftState(id, options, snapshots, log, snapshot, now)
        {
            Commitment = new Commitment(Math.Max(snapshot.Last.Index, committed), isCommitKnown),
            Memberships = new MembershipHistory(snapshot.Last.Index, membership),
            Disk = new LocalDisk(options, log.LastIndex, hardState),
        };
        _time = new Timekeeper(_state, at => DateMsAt?.Invoke(at));
        _backoff = new StepDownBackoff(options);
        _peers = new ProgressTracker(id, options);
        _election = new Election(options.ElectionTimeoutMin);
        _compaction = new LogCompaction(snapshots);
        _random = random;
        _startedAt = now;
        HardState = hardState;
        Identity = directory.Directory;
        Incarnation = directory.Incarnation.IsNone ? directory.Incarnation : directory.Incarnation with { Level = options.KnownLevel };
        _pastIncarnations = directory.Past;
        OnAuthRequirement(directory.AuthenticationRule);
        _historyAtStart = directory.History;
        Listed = listed ?? membership;
        _otherCluster = new OtherCluster(Listed);
        for (long index = snapshot.Last.Index + 1; index <= log.LastIndex; index++)
        {
            if (log[index].Kind == EntryKind.Membership) _state.Memberships.Append(log[index]);
            LacksData |= log[index].Kind == EntryKind.Omitted;
            _time.OnAppended(log[index]);
        }

        UpdatePeers();

        // A node that belongs to no cluster yet has lost nothing, even if it was restored from a backup. The first entry after the backup names the members,
        // and every persistence strategy syncs that entry before anything is acknowledged.
        bool isOfNoCluster = Membership.IsInitial && log.Last == snapshot.Last;
        if (recovery == RecoveryReason.UnsyncedLost && isOfNoCluster) EndRecovery(RecoveryStage.Ended);
        else if (recovery != RecoveryReason.None) BeginRecovery(recovery);
        ReportStanding();

        // A restarted node may have confirmed a leader's lease just before it went down, so it votes for no other node until that lease must have expired (R3).
        // A node that is still in term 0 cannot have confirmed one.
        if (hardState.Term > 0)
        {
            _election.OnLeaderContact(now);
            if (!IsAlone) _election.BindUntil(now + TimeSpan.FromMilliseconds(directory.ProtectsMs));
        }

        ResetElectionTimer();
    }

    public NodeId Id => _state.Id;

    public Role Role { get; private set; }

    public HardState HardState { get; private set; }

    public long Term => HardState.Term;

    /// <summary>The leader of <see cref="Term"/>, or none if it is not known.</summary>
    public NodeId Leader { get; private set; }

    public RaftLog Log => _state.Log;

    /// <summary>
    /// The highest index that is known to be committed, and so is permanently stored on a quorum. Invariant: base &lt;= applied &lt;= commit &lt;= last.
    /// </summary>
    public long CommitIndex => _state.Commitment.Index;

    /// <summary>Whether a state that has been applied up to this index may be served to readers. See <see cref="Commitment.MayShow"/>.</summary>
    internal bool MayShow(long appliedIndex) => _state.Commitment.MayShow(appliedIndex) && HasJoinedBy(appliedIndex);

    /// <summary>The outputs that the current pass has produced so far.</summary>
    public Effects Effects => _state.Effects;

    public bool IsLeader => Role == Role.Leader;

    internal bool LeadsIn(long term) => IsLeader && Term == term;

    /// <summary>
    /// The progress records of the other members in id order, followed by those of removed nodes that may not know of their removal yet. The progress is
    /// meaningful only while this node leads.
    /// </summary>
    public ReadOnlySpan<PeerProgress> Peers => _peers.Peers;

    /// <inheritdoc cref="Nodes.NodePorts.DateMsAt"/>
    internal Func<TimeSpan, long>? DateMsAt { get; init; }

    /// <inheritdoc cref="Timekeeper.ClusterTime"/>
    internal TimeSpan ClusterTime => _time.ClusterTime;

    /// <inheritdoc cref="Timekeeper.LoggedDate"/>
    internal RecordedDate? LoggedDate => _time.LoggedDate;

    internal RaftOptions Options => _state.Options;

    private TimeSpan Now => _state.Now;

    /// <summary>The timestamp that an entry would get if it were proposed at the given time.</summary>
    internal TimeSpan ClusterTimeAt(TimeSpan now) => _time.ClusterTimeAt(now);

    /// <summary>
    /// Ends a pass, and sends the entries, commit index and confirmation rounds that have accumulated. Call it once, after all inputs of the pass and before
    /// you read the effects.
    /// </summary>
    public void FinishPass(TimeSpan now)
    {
        _state.AdvanceTo(now);
        if (IsWitness && Role is Role.PreCandidate or Role.Candidate) BecomeFollower(Term, NodeId.None);
        if (IsOfOtherCluster && Role != Role.Follower) BecomeFollower(Term, NodeId.None);
        Offers.BeginPass();
        _leadership?.FinishPass();
        if (_leadership is { IsRemoved: true })
        {
            // This pass has just told the other members that the removal is committed (BUGS M8, M9). The best of them campaigns immediately.
            if (FindSuccessor() is { IsNone: false } successor) Effects.Outbox.Send(successor, new TimeoutNow(Term));
            BecomeFollower(Term, NodeId.None);
        }

        Offers.EndPass();
        if (!_state.Commitment.IsKnown && HasSeenCommitInTerm()) _state.Commitment.OnCommittedInTerm(Term);
        if (Membership.WasRemoved(Id) || _directoryReports.HasExclusion) ReportStanding();
        _state.Rounds.EndPass();
        CheckInvariants();
        Effects.Validate(this);
    }

    /// <summary>Describes the node for diagnostics: its id, role, term, last log position and commit index.</summary>
    public override string ToString() => $"{Id}, {Role} in term {Term}, log up to {Log.Last}, committed up to {CommitIndex}";

    /// <summary>
    /// Asserts the invariants that hold after every pass, such as the order of log base, snapshot, commit index and last index in docs/internals/invariants.md.
    /// </summary>
    private void CheckInvariants()
    {
        Invariant.Holds(Log.Base.Index <= Snapshot.Last.Index, "the log's base is not after the snapshot's last entry", Log.Base, Snapshot);
        _state.Commitment.CheckInvariants(Snapshot.Last.Index, Log.LastIndex);
        Tickets.CheckInvariants(Log.LastIndex, HardState);
        _election.CheckInvariants(Role, Now);
        _recovery.CheckInvariants(IsLeader, Term);
        _match.CheckInvariants(Term, Log.LastIndex);
        _state.Reads.CheckInvariants(IsLeader, Round);
        Invariant.Holds(Log.Last.Term <= Term, "no entry's term exceeds the current term", Log.Last, Term);
        Invariant.Holds(IsLeader == _leadership is not null, "a node has leader state if and only if it is the leader", Role, Term);
        if (_leadership is null) return;
        Invariant.Holds(Leader == Id, "a leader records itself as the leader", Leader, Id);
        Invariant.Holds(!LacksData, "a leader has the data of its entries (W1)");
        _leadership.CheckInvariants();
    }

    private void SetHardState(HardState next)
    {
        Invariant.Holds(next.Term >= Term, "the term never decreases (E2)", next.Term, Term);
        Invariant.Holds(
            next.Term > Term || HardState.VotedFor.IsNone || next.VotedFor == HardState.VotedFor,
            "a vote does not change within its term (E1)", next, HardState);
        if (next == HardState) return;
        HardState = next;
        Effects.Persist.HardState = next;
    }

    private void BecomeFollower(long term, NodeId leader)
    {
        Role before = Role;
        NodeId leaderBefore = Leader;
        bool raised = term > Term;
        if (raised) SetHardState(new HardState(term, NodeId.None));
        _leadership?.End();
        _leadership = null;
        Role = Role.Follower;
        _election.End();
        Leader = leader;
        if (before != Role.Follower) ResetElectionTimer();
        if (before != Role.Follower || raised || leaderBefore != leader)
        {
            _state.Report(new RoleChange(before, Role.Follower, Term, leader));
        }
    }
}
