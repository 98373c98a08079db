using DEngine.Core.Elections;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Leaders;

/// <summary>The result of <see cref="LeaderHealth.TrackCommits"/>.</summary>
internal enum CommitHealth : byte
{
    KeepLeading,
    GiveUp,
}

/// <summary>Detects that another node should lead: this one has lost its quorum, its disk hangs or is full, or its entries are not being committed.</summary>
internal sealed class LeaderHealth(RaftState state, ProgressTracker followers, StepDownBackoff backoff)
{
    /// <summary>For how many election timeouts a snapshot read may wait for one step of a state machine that is being saved.</summary>
    private const int TimeoutsDuringSave = 100;

    private readonly CommitStall _stall = new(state.Options);

    /// <summary>Check-quorum (thesis §6.2): no quorum has responded within an election timeout, so another node may already lead.</summary>
    public bool HasLostQuorum => !state.IsAlone && state.Now >= QuorumDeadline;

    /// <summary>
    /// What the disk has failed to do for an election timeout, or null. Such a leader can still commit through its followers, but it can neither vote nor read
    /// what it has stored. It transfers leadership, and steps down if that has not succeeded after a second timeout.
    /// </summary>
    public (LeaderTrouble Trouble, bool IsHopeless)? HungDisk
    {
        get
        {
            if (state.IsAlone || BusySince is not { } since || state.Now - since < ElectionTimeout) return null;
            return (since == state.Disk.HungSince ? LeaderTrouble.LogHangs : LeaderTrouble.SnapshotHangs, state.Now - since >= ElectionTimeout * 2);
        }
    }

    /// <summary>
    /// Whether this leader's disk is full while the others have free space, as their commits or their reports show. If they have none, a new leader would
    /// reject writes too, so leadership stays here.
    /// </summary>
    public bool ShouldHandOverForSpace
    {
        get
        {
            LocalDisk disk = state.Disk;
            bool haveOthersSpace = state.CommitIndex > disk.DurableIndex || disk.Resources.OthersHaveFreeSpace;
            if (!disk.Resources.IsStorageFull || !haveOthersSpace || state.Now < backoff.NextHandOverForSpaceAt) return false;
            return disk.Tickets.PendingSince is not { } since || state.Now - since >= ElectionTimeout;
        }
    }

    /// <summary>When <see cref="HasLostQuorum"/> or <see cref="HungDisk"/> can change next, or null if neither can.</summary>
    public TimeSpan? NextDeadline
    {
        get
        {
            if (state.IsAlone) return null;
            TimeSpan quorum = QuorumDeadline;
            if (BusySince is not { } since) return quorum;
            TimeSpan disk = since + (ElectionTimeout * (state.Now - since < ElectionTimeout ? 1 : 2));
            return disk < quorum ? disk : quorum;
        }
    }

    private TimeSpan ElectionTimeout => state.Options.ElectionTimeoutMax;

    private TimeSpan QuorumDeadline => followers.QuorumContact(state.Membership, state.Now) + ElectionTimeout;

    /// <summary>The time from which the oldest pending write or read counts as hung, or null if none is pending.</summary>
    private TimeSpan? BusySince => state.Disk.HungSince is { } written && !(ReadingSince < written) ? written : ReadingSince;

    /// <summary>
    /// The thread that reads snapshots also saves them, and runs application code to do so. A read that waits for a save counts as hung much later.
    /// </summary>
    private TimeSpan? ReadingSince =>
        state.SnapshotSender.ReadingSince + (state.Disk.Resources.IsSaving ? ElectionTimeout * TimeoutsDuringSave : TimeSpan.Zero);

    public void OnHandOverForSpace() => backoff.OnHandOverForSpace(state.Now);

    /// <summary>
    /// Measures and reports a stall of commits, once per heartbeat (E6). Check-quorum cannot detect one, because heartbeats are small, have their own
    /// connections and need no disk.
    /// </summary>
    /// <param name="quorumMatchIndex">The highest index that a quorum has stored.</param>
    public CommitHealth TrackCommits(long quorumMatchIndex)
    {
        bool wasStalled = _stall.IsStalled;

        // A full disk is not a stall. It is reported separately, and the leader waits for free space.
        if (state.CommitIndex == state.Log.LastIndex || state.Disk.Resources.IsStorageFull) _stall.End();
        else _stall.OnHeartbeat(MeasureProgress(quorumMatchIndex), HasSuccessors());
        if (_stall.IsStalled != wasStalled) state.Report(wasStalled ? new CommitsResumed() : new CommitsStalled(state.CommitIndex + 1, LaggingVoters()));
        if (!_stall.IsStalled) return CommitHealth.KeepLeading;

        backoff.OnStalled(state.Now);
        if (!_stall.ShouldStepDown(state.Log[state.CommitIndex + 1].Payload.Length, backoff.Doublings)) return CommitHealth.KeepLeading;
        backoff.OnStepDownForStall(state.Now);
        return CommitHealth.GiveUp;
    }

    /// <summary>
    /// Whether stepping down could help. That is so if the other live voters are a quorum. It is also so if a follower needs a snapshot that this
    /// leader cannot produce from its own state, even if the other voters are not responding (two-nodes-lose-two-values.scenario).
    /// </summary>
    private bool HasSuccessors() => state.Membership.IsQuorum(voter => voter != state.Id && followers.IsAlive(voter, state.Now))
        || (state.Disk.Resources is { IsStateCorrupted: true } or { IsStateUnavailable: true } && state.Offers.WantedIndex > 0);

    private CommitStall.Progress MeasureProgress(long quorumMatchIndex)
    {
        (long entries, long transfers) = (quorumMatchIndex, 0);
        foreach (PeerProgress follower in followers.Peers)
        {
            if (!state.Membership.IsVoter(follower.Id)) continue;
            entries += Math.Min(follower.CountedMatch, quorumMatchIndex);
            transfers += follower.SnapshotProgress;
        }

        return new CommitStall.Progress(state.CommitIndex, entries, transfers);
    }

    private NodeId[] LaggingVoters() => Array.FindAll(
        state.Membership.Voters.ToArray(), voter => (voter == state.Id ? state.Disk.DurableIndex : followers.Find(voter)?.CountedMatch) <= state.CommitIndex);
}
