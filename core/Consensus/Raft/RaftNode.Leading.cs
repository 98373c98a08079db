using DEngine.Core.Elections;
using DEngine.Core.Leaders;
using DEngine.Core.Members;
using DEngine.Core.Reads;
using DEngine.Core.Replication;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Raft;

/// <summary>
/// The inputs and views that concern a leader. Each one passes to the current <see cref="LeaderState"/>, and does nothing if the node does not lead.
/// </summary>
internal sealed partial class RaftNode : ILeaderHost
{
    /// <summary>Whether this node leads and has committed an entry of its own term. Only then does it know how much of its log is committed.</summary>
    public bool HasCommittedInTerm => _leadership is { HasCommittedInTerm: true };

    /// <summary>The node to which leadership is being transferred, or none. No proposals are accepted during a transfer.</summary>
    public NodeId TransferTarget => _leadership?.TransferTarget ?? NodeId.None;

    /// <summary>Whether this node leads, and a witness counts toward the quorum in place of a server that is down or lagging.</summary>
    public bool ReliesOnWitness => _leadership is { ReliesOnWitness: true };

    /// <summary>When this leader's read lease ends, or null if it has none.</summary>
    public TimeSpan? LeaseUntil => _leadership?.Reads.LeaseUntil;

    /// <summary>Whether this leader has told another node to campaign, and therefore has no lease for the rest of its term (R4).</summary>
    public bool HasForfeitedLease => _leadership is { Reads.HasForfeitedLease: true };

    /// <summary>The latest confirmation round that this node has started. Round numbers continue across terms.</summary>
    public long Round => _state.Rounds.Last;

    /// <summary>The latest round of this leader that a quorum has confirmed.</summary>
    public long ConfirmedRound => _peers.ConfirmedByQuorum(Membership, own: Round);

    /// <summary>Supplies what only the surrounding node knows about a peer. If it is null, all peers count as healthy.</summary>
    internal Func<NodeId, PeerHealth>? HealthOfPeer { get; set; }

    /// <inheritdoc cref="Commitment.TermStartIndex"/>
    internal long TermStartIndex => _state.Commitment.TermStartIndex;

    /// <summary>The fencing token of this leader's services. It is meaningless if the node does not lead.</summary>
    internal long LeaderFencingToken => FencingTokens.OfLeader(History.Branch, Term, TermStartIndex);

    /// <summary>Whether this node leads, is not transferring leadership, and has no old feature level to raise.</summary>
    internal bool TakesProposals => _leadership is { TakesProposals: true };

    /// <inheritdoc cref="WriteGathering.Deadline"/>
    internal TimeSpan? HeldWritesDeadline => _leadership?.Gathering.Deadline;

    /// <summary>When <see cref="TryTakeRead"/> or <see cref="TryTakeExpiredRead"/> next has a result, or null if no read is waiting.</summary>
    internal TimeSpan? NextReadDeadline => _state.Reads.NextDeadline;

    /// <summary>The entries and the snapshot that must be kept for followers that are catching up.</summary>
    internal SyncPin Pin => IsLeader ? _peers.Pin : SyncPin.None;

    /// <summary>Appends an entry if this node <see cref="TakesProposals"/>. The payload is kept, and must not be modified afterwards.</summary>
    /// <returns>False if the entry was not appended.</returns>
    public bool Propose(EntryKind kind, ReadOnlyMemory<byte> payload, TimeSpan now, out LogPosition position)
    {
        position = default;
        return LeadershipAt(now) is { } leadership && leadership.Propose(kind, payload, out position);
    }

    public void OnAppendAccepted(NodeId from, in AppendAccepted response, TimeSpan now) => RouteResponse(response.Term, now)?.OnAppendAccepted(from, response);

    public void OnAppendRejected(NodeId from, in AppendRejected response, TimeSpan now) => RouteResponse(response.Term, now)?.OnAppendRejected(from, response);

    public void OnHeartbeatResponse(NodeId from, in HeartbeatResponse response, TimeSpan now) =>
        RouteResponse(response.Term, now)?.OnHeartbeatResponse(from, response);

    /// <summary>Handles a follower's report of how many bytes of a snapshot it has.</summary>
    public void OnSnapshotProgress(NodeId from, in SnapshotProgress response, TimeSpan now) =>
        RouteResponse(response.Term, now)?.OnSnapshotProgress(from, response);

    /// <summary>Handles a completed read of a snapshot chunk, and returns whether the chunk is still to be sent.</summary>
    /// <param name="read">The request.</param>
    /// <param name="count">The number of bytes read. It is less than requested if a newer snapshot has replaced the file.</param>
    /// <param name="now">The time at which the read completed.</param>
    public bool MaySendSnapshot(SnapshotRequest.Read read, int count, TimeSpan now)
    {
        OnReadEnded(now);
        return read.Term == Term && _leadership is not null && _leadership.Snapshots.OnChunkRead(read, count);
    }

    /// <summary>
    /// Starts a leadership transfer (thesis §3.10). The leader first brings the target up to date. If the transfer has not succeeded after
    /// <see cref="RaftOptions.ElectionTimeoutMax"/>, it keeps leading (BUGS T1).
    /// </summary>
    /// <param name="target">Another voter, or <see cref="NodeId.None"/> for the healthiest one that is up to date.</param>
    /// <param name="now">The time of the request.</param>
    /// <returns>False if this node does not lead, a transfer is in progress, or the target is not a voter that can lead.</returns>
    public bool TransferLeadership(NodeId target, TimeSpan now) => LeadershipAt(now)?.TransferLeadership(target) ?? false;

    /// <summary>Proposes a membership change. Either all of it is proposed, or none.</summary>
    /// <param name="changes">The new role of each node. A change of several voters goes through joint consensus.</param>
    /// <param name="now">The time of the request.</param>
    public MembershipStatus ChangeMembership(ReadOnlySpan<MembershipChange> changes, TimeSpan now) =>
        LeadershipAt(now)?.Members.Change(changes) ?? MembershipStatus.NotLeader;

    /// <summary>Raises the cluster's feature level to the newest that every member's release knows.</summary>
    /// <param name="now">The time of the request.</param>
    /// <param name="level">The cluster's level afterwards, whether it is committed or not.</param>
    /// <returns>
    /// <see cref="MembershipStatus.Proposed"/> if the level was raised, and <see cref="MembershipStatus.Unchanged"/> if it already is the newest.
    /// <see cref="MembershipStatus.NotCaughtUp"/> means that a member is silent, and could return with an older release. Any other value says why no membership
    /// change can start now.
    /// </returns>
    public MembershipStatus RaiseFeatureLevel(TimeSpan now, out FeatureLevel level)
    {
        MembershipStatus status = LeadershipAt(now)?.Members.RaiseFeatureLevel() ?? MembershipStatus.NotLeader;
        level = Membership.Level;
        return status;
    }

    /// <summary>Whether the lease allows a read now, once <paramref name="index"/> is applied. Call it before you read the value.</summary>
    public bool TryLeaseRead(TimeSpan now, out long index)
    {
        _state.AdvanceTo(now);
        index = CommitIndex;
        return HoldsLeaseAt(now);
    }

    /// <summary>Whether the lease allows a read at the given time, as far as is known now.</summary>
    public bool HoldsLeaseAt(TimeSpan instant) => _leadership?.Reads.HoldsLeaseAt(instant) ?? false;

    /// <summary>The time until which no other node can have a <see cref="Tenure"/>, or null if this node has none now.</summary>
    public TimeSpan? TenureUntil(TimeSpan now) => _leadership?.Reads.RenewTenure(now);

    PeerHealth ILeaderHost.HealthOf(NodeId peer) => HealthOfPeer?.Invoke(peer) ?? default;

    void ILeaderHost.OnAppended(in Entry entry) => OnAppended(entry);

    void ILeaderHost.OnCommitted() => EndRecoveryIfDone();

    RecoveryNotice ILeaderHost.NewNotice(RecoveryStep step, ulong id, LogPosition last) => Notice(step, id, last);

    /// <summary>Asks for the index at which linearizable reads may be served. <see cref="TryTakeRead"/> returns the result.</summary>
    /// <param name="batch">Identifies the reads in the result.</param>
    /// <param name="deadline">When <see cref="TryTakeExpiredRead"/> returns the reads if they have no result.</param>
    /// <param name="now">The time of the request.</param>
    /// <returns>False if this node does not lead. There is no result then.</returns>
    internal bool RequestRead(in ReadBatch batch, TimeSpan deadline, TimeSpan now)
    {
        if (LeadershipAt(now) is null) return false;
        _state.Reads.Add(batch, deadline);
        return true;
    }

    /// <inheritdoc cref="ReadQueue.TryTake"/>
    internal bool TryTakeRead(out ReadBatch batch, out long index) => _state.Reads.TryTake(out batch, out index);

    /// <inheritdoc cref="ReadQueue.TryTakeExpired"/>
    internal bool TryTakeExpiredRead(TimeSpan now, out ReadBatch batch) => _state.Reads.TryTakeExpired(now, out batch);

    /// <inheritdoc cref="LeaderReads.IsEndorsed"/>
    internal bool TryEndorsedRead(NodeId from, in ReadIndexRequest request, out long index)
    {
        index = CommitIndex;
        return _leadership?.Reads.IsEndorsed(from, request) ?? false;
    }

    /// <inheritdoc cref="LeaderState.AppendClockNoopIfDue"/>
    internal void AppendClockNoopIfDue(bool whenIdle, TimeSpan now) => LeadershipAt(now)?.AppendClockNoopIfDue(whenIdle);

    /// <inheritdoc cref="LeaderState.OnForwardedBy"/>
    internal void OnForwardedBy(NodeId from, TimeSpan now) => _leadership?.OnForwardedBy(from, now);

    /// <inheritdoc cref="SnapshotFeed.OnRepairRequested"/>
    internal void OnStateWanted(NodeId from, in StateWanted wanted, TimeSpan now)
    {
        if (LeadershipAt(now) is { } leadership && wanted.Term == Term) leadership.Snapshots.OnRepairRequested(from);
    }

    /// <inheritdoc cref="SnapshotFeed.OnDiskFull"/>
    internal void OnPeerDiskFull(NodeId from, TimeSpan now) => LeadershipAt(now)?.Snapshots.OnDiskFull(from);

    /// <summary>Handles a completed read of a backlog block. If the block is unreadable, the followers that need it get a snapshot.</summary>
    internal void OnBacklogRead(BacklogRead read, TimeSpan now)
    {
        OnReadEnded(now);
        if (read.Entries is null) Backlog.DropThrough(read.LastIndex);
        _leadership?.OnBacklogRead(read);
    }

    /// <inheritdoc cref="LeaderState.TryHandOver"/>
    internal bool TryHandOver(LeaderTrouble trouble, TimeSpan now) => LeadershipAt(now)?.TryHandOver(trouble) ?? false;

    /// <inheritdoc cref="SuccessorPolicy.Choose"/>
    internal NodeId FindSuccessor(Func<NodeId, bool>? isCandidate = null) => _leadership?.Successors.Choose(isCandidate) ?? NodeId.None;

    /// <inheritdoc cref="SuccessorPolicy.HasFitterThan"/>
    internal bool HasFitterSuccessor(NodeId follower, Func<NodeId, bool> isCandidate) => _leadership?.Successors.HasFitterThan(follower, isCandidate) ?? false;

    /// <summary>Returns how suitable a follower is as the next leader.</summary>
    internal SuccessorFitness FitnessOf(PeerProgress follower) => _leadership?.Successors.FitnessOf(follower) ?? SuccessorFitness.Unreachable;

    /// <inheritdoc cref="MembershipChanger.Readiness"/>
    internal MembershipStatus MayChangeMembership() => _leadership?.Members.Readiness ?? MembershipStatus.NotLeader;

    /// <inheritdoc cref="MembershipChanger.HasCaughtUp"/>
    internal bool HasCaughtUp(NodeId learner) => _leadership?.Members.HasCaughtUp(learner) ?? false;

    /// <inheritdoc cref="MembershipChanger.IsKeepingUp"/>
    internal bool IsKeepingUp(PeerProgress follower) => _leadership?.Members.IsKeepingUp(follower) ?? false;

    /// <summary>Advances the clock, and returns the leadership, or null if this node does not lead.</summary>
    private LeaderState? LeadershipAt(TimeSpan now)
    {
        _state.AdvanceTo(now);
        return _leadership;
    }

    /// <summary>
    /// Steps down if a response has a higher term. Returns the leadership that the response belongs to, or null if there is none: a response from an older term
    /// says nothing about this one (BUGS L16).
    /// </summary>
    private LeaderState? RouteResponse(long term, TimeSpan now)
    {
        _state.AdvanceTo(now);
        if (term > Term) BecomeFollower(term, NodeId.None);
        return term == Term ? _leadership : null;
    }
}
