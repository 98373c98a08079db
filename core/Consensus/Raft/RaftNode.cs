using System.ComponentModel;
using DEngine.Core.Elections;
using DEngine.Core.Identity;
using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Persistence;
using DEngine.Core.Reads;
using DEngine.Core.Recovery;
using DEngine.Core.Replication;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Raft;

/// <summary>
/// The Raft state machine of one node: pure, single-threaded, without I/O, clock or randomness of its own. Inputs are the <c>On…</c> methods,
/// <see cref="Tick"/>, <see cref="Propose"/> and <see cref="TransferLeadership"/>; each takes the monotonic instant
/// at which it happens. What is to be done about them gathers in <see cref="Effects"/> until <see cref="FinishPass"/>.
/// Of its node's disk and state it knows one value, <see cref="NodeResources"/>.
/// </summary>
/// <remarks>
/// Where each rule is. The paper is Ongaro and Ousterhout 2014, and the thesis is Ongaro's dissertation.
/// <code>
/// The paper's figure 2
///   State        term, vote and log are durable before an answer      SetHardState, SealPersist, OnPersisted
///   All servers  a higher term makes the node a follower              BecomeFollower
///   Append 1     refuse an older term                                 FollowLeader
///   Append 2     refuse if the previous entry is not there            OnAppendRequest
///   Append 3, 4  cut at a conflict, and add what is missing           AppendMissing
///   Append 5     follow the leader's commit index                     OnAppendRequest, OnHeartbeat
///   Vote 1, 2    one vote in a term, for a log that is up to date     OnVoteRequest, MayVoteFor, IsUpToDate
///   Followers    campaign after an election timeout                   Tick
///   Candidates   raise the term, and ask all voters                   StartElection
///                a majority of the votes elects                       OnVoteResponse, BecomeLeader
///   Leaders      send heartbeats                                      BroadcastHeartbeat
///                append a client's command                            Propose
///                send each peer the entries from its next index       SendAppends
///                move that index on, or back                          OnAppendAccepted, OnAppendRejected
///                commit an entry of this term that a majority has     AdvanceCommit
///
/// The thesis
///   3.10         hand leadership over                                 TransferLeadership, OnTimeoutNow
///   4.2.1        a new member catches up before it votes              HasCaughtUp
///   4.2.2        a leader that is removed steps down                  StepDownIfRemoved
///   4.2.3        a live leader is protected from other candidates     ProtectsLeader
///   4.3          change the members by joint consensus                ChangeMembership, OnLeaderCommitted
///   5.1          drop the log behind a snapshot, and send that        Compact, SendState, OnSnapshotChunk, OnSnapshotReceived
///   6.2          a leader without a majority steps down               TickLeader
///   6.4          a new leader commits an entry first                  BecomeLeader
///                reads by a confirmed index, or by a lease            RequestRead, ConfirmReads, TryLeaseRead
///                a follower asks its leader for that index            NewReadRequest, TryEndorsedRead
///   9.6          ask before raising the term                          StartPreVote, OnPreVoteRequest
///   10.2.1       the leader writes its log while it sends             AdvanceCommit
/// </code>
/// The node applies what is committed. Beyond both texts are the files Identity, Forming, Recovery, Filling, Abandoned and Witness, which decide whose vote
/// counts; Suspicion and Stalls, which replace a failed leader sooner; and Time, FeatureLevel, CommitNotices and Refusals.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class RaftNode
{
    private readonly RaftOptions _options;
    private DeterministicRandom _random;
    private TimeSpan _now;

    /// <param name="id">The node's number.</param>
    /// <param name="membership">
    /// The members as of the snapshot, or as a new directory was told; those in the log go before these. A node that is no voter follows and never campaigns.
    /// </param>
    /// <param name="options">Already validated.</param>
    /// <param name="hardState">Term and vote as last made durable.</param>
    /// <param name="log">The durable log; owned by the node from here on.</param>
    /// <param name="random">Stream for election timeouts.</param>
    /// <param name="now">The monotonic instant of the start.</param>
    /// <param name="snapshot">The newest snapshot that is durable here; none: there is none.</param>
    /// <param name="snapshots">What of the log is kept, and how snapshots are sent; null: the defaults.</param>
    /// <param name="recovery">Why log and votes may lack what this node has acknowledged.</param>
    /// <param name="directory">
    /// The directory that log and votes are kept in, in which life; its history holds until the log names one; and for how long it protected a leader in the
    /// life before. Default: not used, as in most tests.
    /// </param>
    /// <param name="listed">The nodes that the configuration file lists, whatever log and snapshot say; null: those of <paramref name="membership"/>.</param>
    /// <param name="committed">Up to where the log remembers to be committed (D11); 0: it does not.</param>
    public RaftNode(
        NodeId id, Membership membership, RaftOptions options, HardState hardState, RaftLog log, DeterministicRandom random, TimeSpan now,
        SnapshotId snapshot = default, SnapshotPolicy? snapshots = null, RecoveryReason recovery = RecoveryReason.None,
        DirectoryStamp directory = default, Membership? listed = null, long committed = 0)
    {
        options.Validate();
        _snapshots = snapshots ?? new SnapshotPolicy();
        _snapshots.Validate();
        _compaction = new LogCompaction(_snapshots);
        _sender = new SnapshotSender(_snapshots, options.Limits);
        Invariant.Holds(!id.IsNone, "a node has an id");
        Invariant.Holds(snapshot.Last.Index >= log.Base.Index && snapshot.Last.Index <= log.LastIndex, "log and snapshot join (K4)", snapshot.Last, log.Last);
        Invariant.Holds(log.Last.Term <= hardState.Term, "the log holds no entry of a term that was never reached", log.Last, hardState);
        Id = id;
        Identity = directory.Directory;
        Incarnation = directory.Incarnation.IsNone ? directory.Incarnation : directory.Incarnation with { Level = options.KnownLevel };
        _past = directory.Past;
        OnLoginRule(directory.Logins);
        _historyAtStart = directory.History;
        _gate = new PeerGate(options.ElectionTimeoutMin);
        Listed = listed ?? membership;
        _otherCluster = new OtherCluster(Listed);
        _memberships = new MembershipHistory(snapshot.Last.Index, membership);
        HardState = hardState;
        Log = log;
        Backlog = new LogBacklog(log, files: null, () => Effects.Snapshots);
        Offers = new OfferedState(() => Effects.Snapshots);
        Snapshot = snapshot;
        bool isWhole = recovery is RecoveryReason.None or RecoveryReason.UnsyncedLost;
        _commitment = new Commitment(
            Math.Max(snapshot.Last.Index, committed), isKnown: committed > 0 || (isWhole && log.LastIndex == snapshot.Last.Index));
        _progress = new ProgressTracker(id, options);
        _appendSpares = new SpareFollowers(id, _progress, options.SpareInterval, static peer => peer.Appends, _diskLag);
        _roundSpares = new SpareFollowers(id, _progress, options.SpareInterval, static peer => peer.Rounds, ownLag: null);
        _options = options;
        _random = random;
        _startedAt = _now = now;
        _clusterClock = new ClusterClock(now);
        _election = new Election(options.ElectionTimeoutMin);
        _heartbeat = new HeartbeatTimer(options.HeartbeatInterval);
        _notices = new CommitNoticeTimer(options.CommitNoticeDelay);
        _gathering = new WriteGathering(log, options.GatherInterval);
        _rounds = new ConfirmationRounds(options.RoundsRemembered);
        _tickets = new PersistTickets(log.LastIndex, hardState);
        _pace = new DiskPace(options.ElectionTimeoutMax);
        for (long index = snapshot.Last.Index + 1; index <= log.LastIndex; index++)
        {
            if (log[index].Kind == EntryKind.Membership) _memberships.Append(log[index]);
            LacksData |= log[index].Kind == EntryKind.Omitted;
            FollowTimes(log[index]);
        }

        UpdatePeers();

        // A node that belongs to no cluster yet has lost nothing, restored from a backup or not: the entry that names the members is the first one after the
        // backup, and is synced before anything is acknowledged, in every strategy.
        bool isOfNoCluster = Membership.IsInitial && log.Last == snapshot.Last;
        if (recovery == RecoveryReason.UnsyncedLost && isOfNoCluster) EndRecovery(RecoveryStage.Ended);
        else if (recovery != RecoveryReason.None) BeginRecovery(recovery);
        TellStanding();

        // A node that is back may have confirmed a leader's lease just before it went down: until that lease must have ended, it votes for no other node
        // (invariant R3). A node that never took part in a term cannot have.
        if (hardState.Term > 0)
        {
            _election.OnLeaderContact(now);
            if (!IsAlone) _election.BindUntil(now + TimeSpan.FromMilliseconds(directory.ProtectsMs));
        }

        ResetElectionTimer();
    }

    public NodeId Id { get; }

    public Role Role { get; private set; }

    public HardState HardState { get; private set; }

    public long Term => HardState.Term;

    /// <summary>The leader of <see cref="Term"/>, when known.</summary>
    public NodeId Leader { get; private set; }

    public RaftLog Log { get; }

    /// <summary>Everything up to here is on a quorum for good. Order: base &lt;= applied &lt;= commit &lt;= last.</summary>
    public long CommitIndex => _commitment.Index;

    /// <summary>Whether a state that holds so much may be shown: see <see cref="Commitment.MayShow"/>.</summary>
    internal bool MayShow(long appliedIndex) => _commitment.MayShow(appliedIndex);

    /// <summary>What this pass asks for so far.</summary>
    public Effects Effects { get; } = new();

    public bool IsLeader => Role == Role.Leader;

    internal bool LeadsIn(long term) => IsLeader && Term == term;

    /// <summary>
    /// What is known of each other member, in order of id, and behind them of nodes that have left and may not know; meaningful while leader.
    /// </summary>
    public ReadOnlySpan<PeerProgress> Peers => _progress.Peers;

    /// <summary>
    /// Ends a pass: sends what has gathered (entries, commit index, confirmation rounds). Call it once, after all inputs of the pass and before the
    /// effects are read.
    /// </summary>
    public void FinishPass(TimeSpan now)
    {
        AdvanceTo(now);
        if (IsWitness && Role is Role.PreCandidate or Role.Candidate) BecomeFollower(Term, NodeId.None);
        if (IsOfOtherCluster && Role != Role.Follower) BecomeFollower(Term, NodeId.None);
        Offers.BeginPass();
        if (Role == Role.Leader)
        {
            RegisterIdentities();
            if (_transfer.IsUnderWay) _gathering.Release(Effects.Persist, _now);
            else _gathering.EndPass(Effects.Persist, _now);
            StartRoundForNewReads();
            foreach (PeerProgress peer in Peers) SendAppends(peer);
            SendCommitNotices();
            _progress.RemoveDeparted(_now, keepsWitnesses: !Effects.Outbox.IsEmpty);
            StepDownIfRemoved();
        }

        Offers.EndPass();
        if (!_commitment.IsKnown && HasSeenCommitInTerm()) _commitment.OnCommittedInTerm(Term);
        if (Membership.WasRemoved(Id) || _directoryReports.HasExclusion) TellStanding();
        _rounds.EndPass();
        CheckInvariants();
        Effects.Validate(this);
    }

    /// <summary>For people: the node, its role and term, and how far its log goes.</summary>
    public override string ToString() => $"{Id}, {Role} in term {Term}, log up to {Log.Last}, committed up to {CommitIndex}";

    /// <summary>How log, snapshot and commit index are ordered at all times; docs/internals/invariants.md has the chain.</summary>
    private void CheckInvariants()
    {
        Invariant.Holds(Log.Base.Index <= Snapshot.Last.Index, "the log begins where the snapshot ends, or before", Log.Base, Snapshot);
        _commitment.CheckInvariants(Snapshot.Last.Index, Log.LastIndex);
        _tickets.CheckInvariants(Log.LastIndex, HardState);
        _election.CheckInvariants(Role, _now);
        _recovery.CheckInvariants(IsLeader, Term);
        _match.CheckInvariants(Term, Log.LastIndex);
        _transfer.CheckInvariants(IsLeader, Id);
        _lease.CheckInvariants(IsLeader);
        _reads.CheckInvariants(IsLeader, Round);
        Invariant.Holds(Log.Last.Term <= Term, "no entry is of a term that was not reached", Log.Last, Term);
        if (Role != Role.Leader) return;
        Invariant.Holds(Leader == Id, "a leader knows that it leads", Leader, Id);
        Invariant.Holds(!LacksData, "a leader has the data of its entries (W1)");
        _progress.CheckInvariants(Membership, Log.LastIndex);
    }

    private void AdvanceTo(TimeSpan now)
    {
        Invariant.Holds(now >= _now, "the monotonic clock does not go back", now, _now);
        _now = now;
    }

    private void SetHardState(HardState next)
    {
        Invariant.Holds(next.Term >= Term, "the term never falls (E2)", next.Term, Term);
        Invariant.Holds(
            next.Term > Term || HardState.VotedFor.IsNone || next.VotedFor == HardState.VotedFor,
            "a vote is not taken back within its term (E1)", next, HardState);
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
        if (before == Role.Leader) LeaveLeadership();
        Role = Role.Follower;
        _election.End();
        Leader = leader;
        if (before != Role.Follower) ResetElectionTimer();
        if (before != Role.Follower || raised || leaderBefore != leader)
        {
            Effects.Events.Add(new RoleChange(before, Role.Follower, Term, leader));
        }
    }

    private void LeaveLeadership()
    {
        _gathering.Release(Effects.Persist, _now);
        _lease.EndTerm();
        _transfer.End();
        _reads.Fail();
    }
}
