using DEngine.Core.Elections;
using DEngine.Core.Log;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Core.Witnesses;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Leaders;

/// <summary>Sends a leader's entries, heartbeats and commit index to its followers (paper §5.3).</summary>
internal sealed class Replicator(
    RaftState state, LeaderLog log, ProgressTracker followers, SnapshotFeed snapshots, LeadershipTransfer transfer, Timekeeper time)
{
    /// <summary>
    /// An append may be this many bytes larger than the amount that its follower has recently acknowledged. On a slow link, a larger append would
    /// take so long that it would look like a stall (E6).
    /// </summary>
    private const int AppendBytesUnproven = 64 << 10;

    private readonly CommitNoticeTimer _notices = new(state.Options.CommitNoticeDelay);
    private readonly WitnessFeed _witnessFeed = new(firstIndex: state.Log.LastIndex + 1);
    private readonly SpareFollowers _appendSpares = new(state.Id, followers, state.Options.SpareInterval, static peer => peer.Appends, state.Disk.Lag);
    private readonly SpareFollowers _roundSpares = new(state.Id, followers, state.Options.SpareInterval, static peer => peer.Rounds, ownLag: null);

    /// <summary>Whether a witness counts toward the quorum in place of a server that is down or lagging.</summary>
    public bool ReliesOnWitness => _witnessFeed.IsReliedOn;

    /// <summary>When the first delayed message is due, or null if none is delayed.</summary>
    public TimeSpan? NextDeadline => Earlier(_notices.Deadline, Earlier(_appendSpares.Deadline, _roundSpares.Deadline));

    /// <summary>
    /// The highest index that a server (a voter that stores data, unlike a witness) holds durably and could be elected with (W2). A witness with
    /// later entries would deny its vote to every candidate. So this excludes a leader that has lost its vote, and a promoted learner that has not
    /// stored its promotion yet.
    /// </summary>
    private long HeldByServer
    {
        get
        {
            long held = state.Membership.IsVoter(state.Id) ? state.Disk.DurableIndex : 0;
            foreach (PeerProgress follower in followers.Peers)
            {
                if (follower.IsWitness || !state.Membership.IsVoter(follower.Id)) continue;
                bool knowsItsVote = follower.Match >= state.MembershipIndex || state.Memberships.At(state.CommitIndex).IsVoter(follower.Id);
                if (knowsItsVote) held = Math.Max(held, follower.CountedMatch);
            }

            return held;
        }
    }

    public void OnProposed() => _notices.OnProposed(state.Now);

    public void OnCommitted() => _notices.OnCommitted(state.Now);

    /// <summary>Sends a follower what its stage calls for: a probe, entries or a snapshot. Called in every pass.</summary>
    public void SendAppends(PeerProgress follower)
    {
        follower.Appends.IsHeld = false;
        follower.TrackProgress(followers.IsResponding(follower, state.Now), state.Disk.Resources.StateBytes, state.Now);
        if (follower.IsReplaced || follower.IsAbandoned || WaitsForFormation(follower)) return;
        snapshots.UpdateStage(follower);
        if (follower.Next >= state.Log.FirstIndex) follower.Block = null;
        switch (follower.Stage)
        {
            case PeerStage.Probing or PeerStage.ProbingToCatchUp:
                if (follower.ProbeSentAt is null && FetchEntries(follower) is { } entries) SendNextEntries(follower, entries);
                break;
            case PeerStage.Replicating or PeerStage.CatchingUp:
                SendPipelined(follower);
                break;
            case PeerStage.AwaitingSnapshot or PeerStage.ReceivingSnapshot or PeerStage.InstallingSnapshot:
                snapshots.Send(follower);
                break;
        }

        follower.EndCatchUpIfDone(state.CommitIndex);
    }

    /// <summary>Moves the follower's next index back to the last entry at which the two logs can still match.</summary>
    public void OnAppendRejected(PeerProgress follower, in AppendRejected response)
    {
        // Compacted entries have no terms to compare, so a follower whose log ends or differs there needs a snapshot.
        LogPosition hint = response.Hint;
        long mayMatchAt = hint.Index < state.Backlog.Base.Index ? hint.Index : state.Backlog.LastAtOrBelow(hint.Index, hint.Term);
        if (follower.OnRejected(response.PreviousIndex, mayMatchAt)) state.Report(new AppendRetried(follower.Id, response.PreviousIndex, follower.Next));
    }

    /// <summary>Called when a follower has responded to a heartbeat. It is alive, so anything else that it has not responded to may have been lost.</summary>
    public void RetryLostMessages(PeerProgress follower)
    {
        follower.RetryProbe(state.Now, state.Options.HeartbeatInterval);
        follower.Transfer?.AskIfSilent(state.Now, state.SnapshotPolicy.Patience);
        bool owesResponse = follower.Stage.IsPipelining() && follower.Match < follower.Next - 1;
        if (!owesResponse || follower.Next < snapshots.FirstIndexFor(follower)) return;

        // The follower rejects this empty append if an earlier one was lost. Otherwise it acknowledges it when its disk has caught up.
        SendAppend(follower, count: 0, bytes: 0);
    }

    /// <summary>
    /// Keeps a block of the backlog (compacted entries on disk) for the follower that needs it. Its entries are committed, so the block is valid even
    /// if it was requested in an earlier term.
    /// </summary>
    public void OnBacklogRead(BacklogRead read)
    {
        if (followers.Find(read.Peer) is { } follower) (follower.Block, follower.IsReadingBlock) = (read.Entries, false);
    }

    /// <summary>Starts a confirmation round, and sends it to all followers.</summary>
    public void BroadcastHeartbeat()
    {
        long round = state.Rounds.Start(state.Now);
        foreach (PeerProgress follower in followers.Peers) SendHeartbeat(follower, round);
    }

    /// <summary>Sends the current round to a follower, unless a quorum of faster followers will confirm it anyway.</summary>
    public void SendOrHoldRound(PeerProgress follower)
    {
        if (!MayBeSpare(follower) || !_roundSpares.TryHold(follower, state.Membership, state.Now)) SendHeartbeat(follower, state.Rounds.Last);
    }

    /// <summary>Sends a new commit index to the followers that no other message has told, or is about to tell.</summary>
    public void SendCommitNotices()
    {
        bool mayWait = _notices.MayWait(state.Now) && !transfer.IsInProgress;
        bool isAnyWaiting = false;
        foreach (PeerProgress follower in followers.Peers)
        {
            if (CommitFor(follower) <= follower.CommitSent || follower.Appends.IsHeld) continue;

            // The commit of a configuration never waits, because the leader may step down in this pass.
            if (mayWait && state.Now >= follower.HasClientsUntil && follower.CommitSent >= state.MembershipIndex) isAnyWaiting = true;
            else SendHeartbeat(follower, round: 0);
        }

        _notices.EndPass(isAnyWaiting);
    }

    /// <summary>Decides, once per heartbeat, whether commits need the witnesses (W2).</summary>
    public void UpdateWitnessFeed()
    {
        bool wasReliedOn = ReliesOnWitness;
        long heldByQuorum = state.Membership.HasWitness ? followers.MatchedByServers(state.Membership, state.Disk.DurableIndex) : state.Log.LastIndex;
        _witnessFeed.OnHeartbeat(HeldByServer, heldByQuorum);
        if (ReliesOnWitness || wasReliedOn) state.Report(new WitnessEvent(ReliesOnWitness ? WitnessStage.ReliedOn : WitnessStage.Relieved));
    }

    private static TimeSpan? Earlier(TimeSpan? first, TimeSpan? second) => first is null || second < first ? second : first;

    /// <summary>
    /// A learner gets the entry that forms the cluster only once it is committed.
    /// If the voters lost that entry, the learner would belong to a cluster that does not exist.
    /// It would then keep them from forming one, or reject the one that they form.
    /// </summary>
    private bool WaitsForFormation(PeerProgress follower) => !state.Membership.IsVoter(follower.Id) && state.Memberships.At(state.CommitIndex).IsInitial;

    private void SendPipelined(PeerProgress follower)
    {
        if (follower.Next > LastToSend(follower)) return;
        if (MayBeSpare(follower) && _appendSpares.TryHold(follower, state.Membership, state.Now)) return;
        while (follower.Next <= LastToSend(follower) && !follower.Inflight.IsFull && FetchEntries(follower) is { } entries) SendNextEntries(follower, entries);
        if (follower.Next > log.Gathering.ReleasedIndex) _appendSpares.OnSent(follower, state.Now);
    }

    private long LastToSend(PeerProgress follower) => follower.IsWitness ? _witnessFeed.Limit(state.CommitIndex, HeldByServer) : log.Gathering.ReleasedIndex;

    /// <summary>Messages to a follower are not delayed during a leadership transfer or a membership change, or while its own clients wait for it.</summary>
    private bool MayBeSpare(PeerProgress follower) =>
        !transfer.IsInProgress && state.Now >= follower.HasClientsUntil && follower.CommitSent >= state.MembershipIndex && !follower.IsWitness;

    /// <summary>
    /// Returns the log or the backlog block that holds a follower's next entry. If that block is on disk, it starts to read it and returns null.
    /// </summary>
    private RaftLog? FetchEntries(PeerProgress follower)
    {
        if (follower.Next >= state.Log.FirstIndex) return state.Log;
        if (follower.Block is { } block && follower.Next >= block.FirstIndex && follower.Next <= block.LastIndex) return block;
        if (follower.IsReadingBlock) return null;
        follower.IsReadingBlock = true;
        state.SnapshotSender.BeginRead(state.Now);
        state.Backlog.BeginRead(follower.Id, follower.Next);
        return null;
    }

    private void SendNextEntries(PeerProgress follower, RaftLog entries)
    {
        RaftOptions options = state.Options;
        follower.AcceptedBytes.Decay(options.ElectionTimeoutMin / 2, state.Now);
        int bytesMax = (int)Math.Min(options.AppendBytesMax, options.Limits.Of(StepLimit.UnprovenBytes, AppendBytesUnproven) + follower.AcceptedBytes.Bytes);
        int countMax = (int)Math.Clamp(log.Gathering.ReleasedIndex + 1 - follower.Next, 0, options.AppendEntriesMax);
        int count = entries.CountFitting(follower.Next, countMax, bytesMax, out long bytes);
        if (follower.IsWitness) count = (int)Math.Clamp(LastToSend(follower) + 1 - follower.Next, 0, count);

        // Heartbeats overtake a large probe, which may still be in transit when their responses arrive. Repeating its entries would fill a slow link.
        if (follower.IsProbeRepeated && bytes > bytesMax / 16) (count, bytes) = (0, 0);
        SendAppend(follower, count, bytes);
    }

    private void SendAppend(PeerProgress follower, int count, long bytes)
    {
        long previousIndex = follower.Next - 1;
        bool isKnown = state.Backlog.TryTermAt(previousIndex, out long previousTerm);
        Invariant.Holds(isKnown, "the term of the entry before a peer's next index is known", previousIndex, state.Log.FirstIndex);
        var request = new AppendRequest(log.Term, new LogPosition(previousTerm, previousIndex), state.CommitIndex, state.Rounds.Last, count);
        state.Effects.Outbox.Send(follower.Id, request);
        follower.CommitSent = Math.Max(follower.CommitSent, Math.Min(state.CommitIndex, previousIndex + count));
        follower.OnSent(previousIndex + count, bytes, state.Now);
        if (count > 0 && follower.Stage.IsPipelining()) follower.Appends.Lag.OnSent(previousIndex + count, state.Now);
    }

    /// <summary>A heartbeat never commits more than the follower's match index, because its log may still have a conflicting suffix (C3, BUGS L2).</summary>
    private long CommitFor(PeerProgress follower) =>
        Math.Min(follower.Delivery is { Reason: SnapshotReason.Repair } repair ? repair.NeededIndex : state.CommitIndex, follower.Match);

    /// <param name="follower">The recipient.</param>
    /// <param name="round">The round to confirm, or 0 for a commit notice, which needs no response.</param>
    private void SendHeartbeat(PeerProgress follower, long round)
    {
        long commit = CommitFor(follower);
        follower.CommitSent = Math.Max(follower.CommitSent, commit);
        state.Effects.Outbox.Send(follower.Id, new Heartbeat(log.Term, commit, round) { Time = time.StampHeartbeat(log.Term) });
        if (round == 0) return;
        follower.Rounds.IsHeld = false;
        follower.Rounds.Lag.OnSent(round, state.Now);
        _roundSpares.OnSent(follower, state.Now);
    }
}
