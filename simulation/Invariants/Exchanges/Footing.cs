using DEngine.Core.Nodes;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Invariants.Exchanges;

/// <summary>What a node held before an input or a pass.</summary>
internal readonly record struct Footing(
    long Base, LogPosition Last, long LogBytes, long Committed, long Applied, long Confirmed, long Doubt, bool Counts, bool IsRecovering, int SnapshotRequests)
{
    public static Footing Of(Node node) => new(
        node.Raft.Log.Base.Index,
        node.Raft.Log.Last,
        node.Raft.Log.Bytes,
        node.Raft.CommitIndex,
        node.AppliedIndex,
        node.ConfirmedDigestIndex,
        node.DoubtIndex,
        node.Raft.Counts,
        node.Raft.IsRecovering,
        node.Raft.Effects.Snapshots.Count);

    /// <summary>A confirmation holds for good, and a doubt until a confirmation reaches it (S2).</summary>
    /// <param name="node">After the step.</param>
    /// <param name="confirmed">Up to where a majority has confirmed its digest in the step.</param>
    /// <param name="doubted">Where a voter has differed from it in the step.</param>
    public void JudgeDigests(Node node, long confirmed = 0, long doubted = 0)
    {
        confirmed = Math.Max(confirmed, Confirmed);
        doubted = Math.Max(doubted, Doubt) is var highest && highest > confirmed ? highest : 0;
        if ((node.ConfirmedDigestIndex, node.DoubtIndex) == (confirmed, doubted)) return;
        throw new ViolationException(
            $"DIG {node.Id} takes entry {node.ConfirmedDigestIndex} as confirmed and {node.DoubtIndex} as doubtful; it has heard so of {confirmed} and {doubted}");
    }
}
