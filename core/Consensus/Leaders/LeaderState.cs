using DEngine.Core.Elections;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Leaders;

/// <summary>
/// A node's state as the leader of one term. <see cref="RaftNode"/> creates it when it wins an election, passes it only messages of that term, and drops it
/// when it steps down. So no code here asks whether the node leads, and nothing can leak into the next term.
/// </summary>
/// <remarks>
/// An entry is committed in four steps (paper §5.3):
/// <list type="number">
/// <item><see cref="Propose"/> appends it to the log in memory.</item>
/// <item><see cref="FinishPass"/> adds the appends to <see cref="Effects"/>. The caller writes the entry and sends them concurrently.</item>
/// <item><see cref="OnAppendAccepted"/> raises a follower's match index, once that follower has stored the entry.</item>
/// <item><see cref="AdvanceCommit"/> commits it when a quorum has stored it. The leader counts only when its own write is durable.</item>
/// </list>
/// </remarks>
internal sealed class LeaderState
{
    private readonly RaftState _state;
    private readonly ILeaderHost _host;
    private readonly Timekeeper _time;
    private readonly ProgressTracker _followers;
    private readonly LeaderLog _log;
    private readonly LeadershipTransfer _transfer = new();
    private readonly HeartbeatTimer _heartbeat;
    private readonly Replicator _replicator;
    private readonly LeaderHealth _health;

    /// <param name="state">The node's state. The caller appends the term's first entry next.</param>
    /// <param name="host">The node.</param>
    /// <param name="time">The node's view of the cluster's time.</param>
    /// <param name="backoff">The delays that the node's earlier terms have left.</param>
    /// <param name="followers">New progress records for all other members. The host keeps them in step with the configuration.</param>
    /// <param name="term">The term that the node has won.</param>
    public LeaderState(RaftState state, ILeaderHost host, Timekeeper time, StepDownBackoff backoff, ProgressTracker followers, long term)
    {
        (_state, _host, _time, _followers) = (state, host, time, followers);
        _log = new LeaderLog(state, host, time, term);
        _heartbeat = new HeartbeatTimer(state.Options.HeartbeatInterval, state.Now);
        _health = new LeaderHealth(state, followers, backoff);
        Snapshots = new SnapshotFeed(state, _log, followers, host);
        _replicator = new Replicator(state, _log, followers, Snapshots, _transfer, time);
        Reads = new LeaderReads(state, _log, followers, _replicator, _transfer);
        Members = new MembershipChanger(state, host, _log, followers, Reads, _transfer, time);
        FollowerStatus = new FollowerStatus(state, host, followers);
        Successors = new SuccessorPolicy(state, host, followers, Members);
        state.Commitment.BeginTerm(firstIndex: state.Log.LastIndex + 1);

        // A disk read from an earlier term gets a new timeout. Otherwise this leader could step down before it has sent its first entry, and with the longest
        // log it would win every later election too.
        state.SnapshotSender.OnReadProgress(state.Now);
    }

    public SnapshotFeed Snapshots { get; }

    public LeaderReads Reads { get; }

    public MembershipChanger Members { get; }

    public FollowerStatus FollowerStatus { get; }

    public SuccessorPolicy Successors { get; }

    public bool TakesProposals => !_transfer.IsInProgress && !_log.HasOldLevel;

    /// <inheritdoc cref="LeaderLog.HasCommittedInTerm"/>
    public bool HasCommittedInTerm => _log.HasCommittedInTerm;

    /// <summary>The node to which leadership is being transferred, or none. The leader accepts no proposals during a transfer.</summary>
    public NodeId TransferTarget => _transfer.Target;

    /// <inheritdoc cref="LeaderLog.Gathering"/>
    public WriteGathering Gathering => _log.Gathering;

    /// <inheritdoc cref="Replicator.ReliesOnWitness"/>
    public bool ReliesOnWitness => _replicator.ReliesOnWitness;

    /// <summary>
    /// Whether a committed configuration has taken this leader's vote, so that it must step down (thesis §4.2.2). It leads until an entry of its own term is
    /// committed too.
    /// </summary>
    public bool IsRemoved => HasCommittedInTerm && _state.MembershipIndex <= _state.CommitIndex && !_state.Membership.IsVoter(_state.Id);

    /// <summary>The earliest time at which <see cref="Tick"/> or <see cref="FinishPass"/> has work to do.</summary>
    public TimeSpan NextDeadline
    {
        get
        {
            TimeSpan next = _heartbeat.Deadline;
            foreach (TimeSpan? deadline in (ReadOnlySpan<TimeSpan?>)
                [_health.NextDeadline, _transfer.Deadline, Gathering.Deadline, _replicator.NextDeadline, Reads.NextDeadline, Snapshots.NextDeadline])
            {
                if (deadline < next) next = deadline.Value;
            }

            return next;
        }
    }

    /// <summary>The highest index that a quorum has stored. The leader counts by its own disk, like any other voter (thesis §10.2.1).</summary>
    private long QuorumMatchIndex => _followers.MatchedByQuorum(_state.Membership, own: _host.Counts ? _state.Disk.DurableIndex : 0);

    /// <summary>Appends the no-op with which a term usually begins, so that the leader can commit the entries of earlier terms (paper §8).</summary>
    public void AppendNoop() => _log.Append(EntryKind.Noop, ReadOnlyMemory<byte>.Empty);

    /// <summary>Appends an entry. Returns false, and appends nothing, unless this leader <see cref="TakesProposals"/>.</summary>
    public bool Propose(EntryKind kind, ReadOnlyMemory<byte> payload, out LogPosition position)
    {
        position = default;
        if (!TakesProposals) return false;
        _replicator.OnProposed();
        position = _log.Append(kind, payload);
        return true;
    }

    /// <summary>
    /// Appends a no-op if the voters' wall clocks no longer agree with the date that the log has recorded. With <paramref name="whenIdle"/>, it also
    /// appends one if the log has long been idle, so that the log records how much time has elapsed.
    /// </summary>
    public void AppendClockNoopIfDue(bool whenIdle)
    {
        if (_transfer.IsInProgress || !_log.TryBeginDateCheck()) return;

        // On a very slow link, these entries could outpace a snapshot transfer, so that the follower would need one snapshot after another.
        bool isIdle = whenIdle && _state.CommitIndex == _state.Log.LastIndex && _time.IsLogIdle && !_followers.Pin.IsAdvancing;
        if (isIdle || _time.HasDateChanged) Propose(EntryKind.Noop, ReadOnlyMemory<byte>.Empty, out _);
    }

    /// <inheritdoc cref="LeaderLog.OnFirstVoterDate"/>
    public void OnFirstVoterDate() => _log.OnFirstVoterDate();

    public void OnAppendAccepted(NodeId from, in AppendAccepted response)
    {
        if (RecordResponse(from, response.Round, response.Follower) is not { } follower) return;
        LogPosition match = response.Match;
        if (match.Term == _log.Term && match.Index > _state.Log.LastIndex)
        {
            ReportUnknownEntry(from, match.Index);
        }
        else if (match.Index < _state.Backlog.Base.Index)
        {
            // The entry has left both the log and the backlog (compacted entries that are kept on disk), so its term cannot be compared.
            follower.OnClaim(match.Index);
        }
        else if (!_state.Backlog.Contains(match))
        {
            FollowerStatus.OnContradiction(follower, match);
        }
        else if (follower.Believes(response))
        {
            follower.OnAccepted(match.Index, Snapshots.FirstIndexFor(follower));
            follower.Appends.Lag.OnAcknowledged(match.Index, _state.Now);
            AdvanceCommit();
            SendTimeoutNowIfCaughtUp(follower);
        }
    }

    public void OnAppendRejected(NodeId from, in AppendRejected response)
    {
        if (RecordResponse(from, response.Round, response.Follower) is not { } follower) return;
        if (response.PreviousIndex > _state.Log.LastIndex) ReportUnknownEntry(from, response.PreviousIndex);
        else if (!Members.StaysEmpty(from)) _replicator.OnAppendRejected(follower, response);
    }

    public void OnHeartbeatResponse(NodeId from, in HeartbeatResponse response)
    {
        if (RecordResponse(from, response.Round, response.Follower) is not { } follower) return;
        if (_state.Rounds.TryGetStart(Math.Abs(response.Round), out TimeSpan sentAt))
        {
            follower.RoundTrip = _state.Now - sentAt;
            if (_time.RecordDate(from, response.DateMs, sentAt)) OnFirstVoterDate();
        }

        if (response.Round > 0) FollowerStatus.SendRecoveryTarget(follower);
        _replicator.RetryLostMessages(follower);
    }

    public void OnSnapshotProgress(NodeId from, in SnapshotProgress response)
    {
        if (RecordResponse(from, round: 0, response.Follower) is not { } follower) return;
        if (follower.Transfer?.Snapshot == response.Snapshot) follower.OnBytesConfirmed(response.NextOffset, _state.Now);
    }

    /// <summary>Handles a follower's report that its recovery has begun or ended, or that it is abandoned.</summary>
    public void OnRecoveryNotice(NodeId from, in RecoveryNotice notice)
    {
        if (RecordResponse(from, round: 0, notice.Sender) is not { } follower) return;
        if (notice.Step == RecoveryStep.Abandoned)
        {
            follower.AbandonedAt = _state.Now;
        }
        else if (notice.Step == RecoveryStep.Request)
        {
            FollowerStatus.OnRecoveryRequest(follower, notice);
        }
        else if (follower.Recovery?.Id == notice.Id)
        {
            // The entries that the follower acknowledged during its recovery count from now on, and no other response may arrive for a long time.
            follower.EndRecovery();
            AdvanceCommit();
        }
    }

    /// <summary>A follower that has forwarded a request has clients that wait for it to apply entries, so it is told of each commit immediately.</summary>
    public void OnForwardedBy(NodeId from, TimeSpan now) => _followers.Find(from)?.HasClientsUntil = now + _state.Options.ElectionTimeoutMin;

    /// <inheritdoc cref="Replicator.OnBacklogRead"/>
    public void OnBacklogRead(BacklogRead read) => _replicator.OnBacklogRead(read);

    /// <summary>
    /// Commits what a quorum has stored, if that includes an entry of this term. Call it whenever a match index or the durable index has risen.
    /// </summary>
    public void AdvanceCommit()
    {
        long before = _state.CommitIndex;
        if (!_state.Commitment.TryAdvance(QuorumMatchIndex, _log.Term, _state.Log)) return;
        Gathering.OnCommitted(before + 1, _state.CommitIndex, _state.Now);
        _replicator.OnCommitted();
        Reads.Confirm();
        _host.OnCommitted();
        Members.OnCommitted();
    }

    /// <summary>Handles the leader's timers. Returns false if it must step down.</summary>
    public bool Tick()
    {
        if (_health.HasLostQuorum)
        {
            _state.Report(new SteppedDown("a majority has not responded within an election timeout"));
            return false;
        }

        if (_health.HungDisk is { } hung)
        {
            if (hung.IsHopeless) return ReportStepDown(hung.Trouble, "this node's disk is not responding");
            TryHandOver(hung.Trouble);
        }

        if (_state.Now >= _transfer.Deadline)
        {
            Successors.OnTransferTimedOut(_transfer.Target);
            _transfer.End();
        }

        if (_state.Now < _heartbeat.Deadline) return true;

        // A stalled leader steps down without a transfer, because the TimeoutNow message would queue behind the entries that are not getting through.
        if (_health.TrackCommits(QuorumMatchIndex) == CommitHealth.GiveUp)
            return ReportStepDown(LeaderTrouble.NoCommit, "no entries are being committed, although followers respond to heartbeats");
        _replicator.UpdateWitnessFeed();
        if (_health.ShouldHandOverForSpace && TryHandOver(LeaderTrouble.DiskFull)) _health.OnHandOverForSpace();
        _replicator.BroadcastHeartbeat();
        _heartbeat.Advance(_state.Now);
        if (Reads.TenureRenewalInterval is { } interval) _heartbeat.ScheduleNoLaterThan(_state.Now + interval);
        return true;
    }

    /// <summary>Adds to <see cref="Effects"/> what the inputs of this pass have produced: entries, confirmation rounds and the commit index.</summary>
    public void FinishPass()
    {
        Members.RaiseOldLevel();
        Members.RecordDirectories();
        if (_transfer.IsInProgress) Gathering.Release(_state.Effects.Persist, _state.Now);
        else Gathering.EndPass(_state.Effects.Persist, _state.Now);
        Reads.StartRoundForNewReads();
        foreach (PeerProgress follower in _followers.Peers) _replicator.SendAppends(follower);
        _replicator.SendCommitNotices();
        _followers.RemoveDeparted(_state.Now, keepsWitnesses: !_state.Effects.Outbox.IsEmpty);
    }

    /// <inheritdoc cref="RaftNode.TransferLeadership"/>
    public bool TransferLeadership(NodeId target)
    {
        if (_transfer.IsInProgress) return false;
        PeerProgress? follower = _followers.Find(target.IsNone ? Successors.Choose() : target);
        if (follower is null || !Successors.IsEligible(follower)) return false;
        _transfer.Begin(follower.Id, _state.Now + _state.Options.ElectionTimeoutMax);
        SendTimeoutNowIfCaughtUp(follower);
        return true;
    }

    /// <summary>Starts a transfer to the best successor because this node cannot lead well. Returns false if no transfer can start.</summary>
    public bool TryHandOver(LeaderTrouble trouble)
    {
        if (!TransferLeadership(NodeId.None)) return false;
        _state.Report(new LeaderYields(trouble, TransferTarget));
        return true;
    }

    /// <summary>Releases what would otherwise wait forever: writes that were held for batching, and reads that wait for a confirmation.</summary>
    public void End()
    {
        Gathering.Release(_state.Effects.Persist, _state.Now);
        _state.Reads.Fail();
    }

    /// <summary>Called at the end of every pass.</summary>
    public void CheckInvariants()
    {
        _transfer.CheckInvariants(_state.Id);
        Reads.CheckInvariants();
        _followers.CheckInvariants(_state.Membership, _state.Log.LastIndex);
    }

    /// <summary>
    /// Handles what every response has in common: it shows that the follower is alive, and may confirm a round. Returns null if the response must be ignored.
    /// </summary>
    /// <param name="from">The sender.</param>
    /// <param name="round">The round that the follower has heard of. It is negative if the follower is recovering, and so cannot confirm it.</param>
    /// <param name="directory">The sender's data directory.</param>
    private PeerProgress? RecordResponse(NodeId from, long round, NodeIdentity directory)
    {
        long receivedRound = Math.Abs(round);
        if (_followers.Find(from) is not { } follower) return null;
        FollowerStatus.LearnDirectory(follower, directory, receivedRound);
        if (!FollowerStatus.IsFromMember(follower, directory, receivedRound)) return null;
        bool countsAgain = follower.IsReplaced;
        follower.Identify(directory);
        if (countsAgain) AdvanceCommit();
        if (receivedRound > _state.Rounds.Last)
        {
            _state.Report(new RejectedMessage(from, ImpossibleMessage.UnstartedRound, receivedRound, _state.Rounds.Last));
            return null;
        }

        if (_state.IsOutdated(from))
        {
            _state.ReportOutdated(from);
            return null;
        }

        follower.HeardAt = follower.LastContact = _state.Now;
        follower.Rounds.Lag.OnAcknowledged(round, _state.Now);
        if (round <= follower.ConfirmedRound) return follower;
        follower.ConfirmedRound = round;
        Reads.OnRoundConfirmed();
        return follower;
    }

    /// <summary>A follower has named an entry that only this leader could have created, and that it has not created (M2).</summary>
    private void ReportUnknownEntry(NodeId from, long index) =>
        _state.Report(new RejectedMessage(from, ImpossibleMessage.UnmadeEntry, index, _state.Log.LastIndex));

    /// <returns>False, for <see cref="Tick"/> to return.</returns>
    private bool ReportStepDown(LeaderTrouble trouble, string reason)
    {
        _state.Report(new SteppedDown(reason));
        _state.Report(new LeaderYields(trouble, NodeId.None));
        return false;
    }

    private void SendTimeoutNowIfCaughtUp(PeerProgress follower)
    {
        if (follower.Id != _transfer.Target || follower.CountedMatch != _state.Log.LastIndex) return;
        Reads.ForfeitLease();
        _state.Effects.Outbox.Send(follower.Id, new TimeoutNow(_log.Term));
    }
}
