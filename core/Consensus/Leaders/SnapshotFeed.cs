using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Core.Snapshots;
using DEngine.Core.Witnesses;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Leaders;

/// <summary>
/// Sends snapshots to followers that the leader's log cannot help (paper §7): those that need compacted entries, and those whose state needs a repair. It also
/// decides which compacted entries the backlog keeps on disk, so that a follower can avoid a snapshot. What it sends is a snapshot file or an offer,
/// which is a snapshot that the leader generates from its live state because it has no file that a follower could use.
/// </summary>
internal sealed class SnapshotFeed(RaftState state, LeaderLog log, ProgressTracker followers, ILeaderHost host)
{
    /// <summary>When the rate limit allows the next chunk, or null if no transfer waits for it.</summary>
    public TimeSpan? NextDeadline
    {
        get
        {
            foreach (PeerProgress follower in followers.Peers)
            {
                if (follower.Transfer is { } transfer && state.SnapshotSender.NextBytesAt(transfer) is { } at) return at;
            }

            return null;
        }
    }

    private NodeResources Resources => state.Disk.Resources;

    /// <summary>The oldest entry that can be sent to a follower. A witness never reads the backlog, because its snapshot is cheaper.</summary>
    public long FirstIndexFor(PeerProgress follower) => follower.IsWitness ? state.Log.FirstIndex : state.Backlog.Base.Index + 1;

    /// <summary>
    /// Gives up a repair that has stalled or can no longer be carried out, and makes the follower wait for a snapshot if its next entry has been
    /// compacted. Called in every pass.
    /// </summary>
    public void UpdateStage(PeerProgress follower)
    {
        if (follower.IsUnderRepair && (Resources.IsStateCorrupted || !MayPause(follower.Id) || follower.Stall.HasExpired)) follower.GiveUpRepair(state.Now);
        if (!follower.Stage.NeedsSnapshot() && follower.Next >= FirstIndexFor(follower)) return;
        if (IsOutpaced(follower) && followers.IsResponding(follower, state.Now)) ReportRestart(follower);
        if (!follower.Stage.NeedsSnapshot()) follower.AwaitSnapshot();
    }

    /// <summary>
    /// Chooses a snapshot for a follower, and asks the disk for as many of its bytes as the window and the rate limit allow (S3). Called in every pass.
    /// </summary>
    public void Send(PeerProgress follower)
    {
        Invariant.Holds(!state.Snapshot.IsNone || follower.IsUnderRepair, "a snapshot covers compacted entries (K2)", follower.Next, state.Log.FirstIndex);
        if (follower.Delivery is { IsRenewalDue: true } delivery) Renew(follower, delivery);
        if (!CanContinue(follower)) BeginTransfer(follower);
        if (follower.Transfer is not { Offer: null }) ClaimOffer(follower);
        if (follower.Transfer is not { } transfer) return;
        while (state.SnapshotSender.TryBeginRead(transfer, state.Now, out long offset, out int length))
        {
            state.Effects.Snapshots.Add(
                new SnapshotRequest.Read(follower.Id, log.Term, transfer.Snapshot, offset, length, transfer.InMemory) { Offer = transfer.Offer });
        }
    }

    /// <summary>Handles a completed read of a chunk, and returns whether the chunk is to be sent.</summary>
    /// <param name="read">The request.</param>
    /// <param name="count">The number of bytes read. It is less than requested if a newer snapshot has replaced the file.</param>
    public bool OnChunkRead(SnapshotRequest.Read read, int count)
    {
        if (followers.Find(read.Peer) is not { Transfer: { } transfer } follower || transfer.Snapshot != read.Snapshot) return false;
        if (count == read.Length)
        {
            if (count > 0) transfer.OnRead(read.Offset + count);
            return true;
        }

        if (read.Offer is not null && read.Offer == state.Offers.Current) state.Offers.Close();
        if (state.Snapshot == read.Snapshot) return false;
        if (transfer is { IsFromFile: true, Confirmed: > 0 }) ReportRestart(follower);
        BeginTransfer(follower);
        return false;
    }

    /// <summary>A follower reports corrupted pages (K6). A leader whose own pages are corrupted cannot repair it, and keeps sending entries.</summary>
    public void OnRepairRequested(NodeId from)
    {
        if (followers.Find(from) is { } follower) OnBlockedFollower(follower, needsRepair: true);
    }

    /// <summary>A follower reports a full disk. If it has long sent nothing else, only a snapshot that replaces its log can free space there.</summary>
    public void OnDiskFull(NodeId from)
    {
        if (followers.Find(from) is { IsReplaced: false, IsAbandoned: false } follower)
            OnBlockedFollower(follower, needsRepair: state.Now - follower.LastContact > follower.Stall.Limit);
    }

    /// <summary>
    /// Returns the index up to which no follower needs the backlog. If the backlog takes disk space from new data, it is kept only for followers that make
    /// progress, so that writes are not rejected forever.
    /// </summary>
    public long BacklogNeededAfter()
    {
        if (Resources.BacklogRule == BacklogRule.None || !state.Backlog.HasFiles) return long.MaxValue;
        long offered = state.Offers.Current?.Last.Index ?? long.MaxValue;
        bool isForAll = Resources.BacklogRule == BacklogRule.ForAll;
        long needed = isForAll ? offered : long.MaxValue;
        foreach (PeerProgress follower in followers.Peers)
        {
            bool takesData = !follower.IsWitness && !follower.IsReplaced && !follower.IsAbandoned;
            if (!takesData || !(isForAll || follower.Stall.HasRecentProgress)) continue;

            // If a follower has not responded yet, the leader knows only that it has no entry of this term.
            long surelyHeld = follower.Transfer?.Snapshot.Last.Index ?? follower.Match;
            long likelyHeld = surelyHeld > 0 ? surelyHeld : follower.Next - 1;
            needed = Math.Min(needed, likelyHeld >= state.Backlog.Base.Index ? surelyHeld : offered);
        }

        return needed;
    }

    /// <summary>
    /// Handles a follower that has reported corrupted pages or a full disk, and starts a repair if it needs one. The report counts as a sign that the
    /// follower is alive, because it cannot respond to heartbeats until it has stored the term. On a full disk, that may have to wait for a snapshot.
    /// </summary>
    private void OnBlockedFollower(PeerProgress follower, bool needsRepair)
    {
        if (!log.HasCommittedInTerm || Resources.IsStateCorrupted || follower.IsWitness) return;
        follower.HeardAt = state.Now;
        if (follower.Transfer is { } transfer) transfer.AskIfSilent(state.Now, state.SnapshotPolicy.Patience);
        else if (needsRepair && MayPause(follower.Id)) follower.BeginRepair(state.CommitIndex, state.Now);
    }

    /// <summary>
    /// Whether the leader may stop sending entries to a follower, as it does during a repair. It may if the other live voters can commit without that
    /// follower. It also may if they could never be a quorum without it, or if its full disk already blocks new data, because postponing the repair would
    /// then gain nothing.
    /// </summary>
    private bool MayPause(NodeId follower) => !state.Membership.IsQuorum(voter => voter != follower) || host.HealthOf(follower).IsDiskFull
        || state.Membership.IsQuorum(voter => voter != follower && followers.IsAlive(voter, state.Now) && followers.Find(voter) is not { IsUnderRepair: true });

    /// <summary>Whether the log no longer continues from the snapshot that a follower is receiving, or has just installed.</summary>
    private bool IsOutpaced(PeerProgress follower) => follower.Transfer is { } transfer
        ? transfer.Confirmed > 0 && transfer.Snapshot.Last.Index < FirstIndexFor(follower) - 1
        : follower.Stage.IsCatchingUp();

    /// <summary>Whether the snapshot in transit is still new enough, and can still be read.</summary>
    private bool CanContinue(PeerProgress follower) => follower.Transfer is { } transfer
        && transfer.Snapshot.Last.Index >= IndexNeededBy(follower) && (transfer.Offer is null || transfer.Offer == state.Offers.Current);

    /// <summary>The index that a snapshot must reach, so that the follower can continue from it with entries.</summary>
    private long IndexNeededBy(PeerProgress follower) => Math.Max(FirstIndexFor(follower) - 1, follower.Delivery!.NeededIndex);

    /// <summary>Asks for a newer snapshot in place of a stalled one, unless that would restart the transfer to another follower.</summary>
    private void Renew(PeerProgress follower, SnapshotDelivery delivery)
    {
        SnapshotTransfer stalled = delivery.Transfer!;
        if (follower.IsWitness || stalled.Snapshot.Last.Index >= state.CommitIndex) return;
        foreach (PeerProgress other in followers.Peers)
        {
            if (delivery.RenewalWaitsFor(other)) return;
        }

        if (stalled.Offer == state.Offers.Current) state.Offers.Close();
        delivery.Renew(state.CommitIndex);
    }

    /// <summary>Keeps or requests an offer for a follower. An offer pins memory and pages, so none is kept for a follower that has long been silent.</summary>
    private void ClaimOffer(PeerProgress follower)
    {
        bool isResponding = followers.IsResponding(follower, state.Now);
        if (isResponding || !follower.Stall.HasExpired) state.Offers.OnNeeded(IndexNeededBy(follower), isResponding);
        if (isResponding) follower.OnOfferSteps(state.Offers.Steps);
    }

    /// <summary>Starts to send a snapshot that is new enough. If there is none, the follower waits until the node has saved one or prepared an offer.</summary>
    private void BeginTransfer(PeerProgress follower)
    {
        long needed = IndexNeededBy(follower);
        if (follower.IsWitness)
            follower.BeginTransfer(WitnessSnapshot.Write(state.Committed, state.Memberships.At(state.CommitIndex), out ReadOnlyMemory<byte> bytes), bytes);
        else if (!state.HasCheckpoint && state.Snapshot.Last.Index >= needed) follower.BeginTransfer(state.Snapshot);
        else if (state.Offers.Ready is { } offer && offer.Last.Index >= needed) follower.BeginTransfer(new SnapshotTransfer(offer.Id) { Offer = offer });
        else follower.AwaitSnapshot();
    }

    private void ReportRestart(PeerProgress follower) => state.Report(new TransferRestarted(follower.Id, Resources.IsFreeSpaceLow));
}
