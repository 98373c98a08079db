using DEngine.Core.Members;
using DEngine.Core.Pacing;
using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Log;

namespace DEngine.Core.Nodes;

/// <summary>
/// Begins an offer, which is the state that a leader prepares to send, when a peer needs the complete state. A checkpoint cannot be sent, because pages
/// differ from node to node. An offer pins the current state instead, and produces the bytes of a full snapshot from it. A node without checkpoints saves a
/// snapshot: see <see cref="SaveReason.PeerNeedsState"/>.
/// </summary>
internal sealed class OfferScheduler(RaftNode raft, Applier applier, PageManager pages, OfferSpace space, MachineTimer timer, TimeSpan retryInterval)
{
    /// <summary>No offer begins before this time, because the last one failed.</summary>
    private TimeSpan _retryAt;

    /// <summary>Whether a peer is waiting for a state that this node has reached, and there is no offer yet.</summary>
    private bool IsWanted => raft.Offers.WantedIndex > 0 && applier.AppliedIndex >= raft.Offers.WantedIndex && raft.Offers.Current is null;

    public void Tick(TimeSpan now)
    {
        if (!IsWanted || !pages.WritesCheckpoints || pages.IsCorrupted || now < _retryAt || !space.TryBegin(now, out long floorBytes)) return;
        using MachineTimer.Scope timed = timer.Time(nameof(IStateMachine.Capture), applier.AppliedIndex);
        StateOffer offer = pages.Store.BeginOffer(Capture());
        offer.FloorBytes = floorBytes;
        raft.Offers.Begin(offer);
    }

    /// <summary>Called when the snapshot thread has read the offer once to compute its length and checksum. If that failed, the offer has no ID.</summary>
    public void OnMeasured(StateOffer offer, TimeSpan now)
    {
        raft.OnReadEnded(now);
        raft.Offers.OnMeasured(offer);
        pages.OnOfferMeasured(offer);
        space.OnMeasured(offer);
        if (offer.Id.IsNone) _retryAt = now + retryInterval;
    }

    private SnapshotCapture Capture()
    {
        Membership members = raft.MembershipAt(applier.AppliedIndex);
        if (!members.IsInitial || raft.History.Backup == 0 || !EntryRules.Of(applier.Level).RecordsOrigin)
            return applier.CaptureFor(new CapturePurpose.Offer(), members);

        // The state is still that of a backup, which was restored into pages. A peer that restarts with it has to find the same lineage (Z6).
        SnapshotCapture capture = applier.CaptureFor(new CapturePurpose.Offer(), level: applier.Level);
        capture.Origin = raft.History;
        return capture;
    }
}
