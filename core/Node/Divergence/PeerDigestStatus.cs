using DEngine.Protocol.Primitives;

namespace DEngine.Core.Divergence;

/// <summary>
/// The results so far of comparing a leader's state with one other voter's. Digests are chains, so if two are equal at an index, they are equal at every
/// earlier index.
/// </summary>
internal sealed class PeerDigestStatus(NodeId peer)
{
    public NodeId Peer { get; } = peer;

    /// <summary>The index of the newest report, or 0 if there has been none in this term.</summary>
    public long ReportedIndex { get; private set; }

    /// <summary>The digest in the newest report.</summary>
    public ulong ReportedDigest { get; private set; }

    /// <summary>The highest index at which both nodes have the same digest.</summary>
    public long AgreedIndex { get; private set; }

    /// <summary>The lowest index at which the two nodes are known to differ, or 0 if no difference is known.</summary>
    public long DiffersFrom { get; private set; }

    /// <param name="index">The index at which the digests were compared.</param>
    /// <param name="digest">The peer's digest.</param>
    /// <param name="isSame">Whether the leader has the same digest.</param>
    public void OnReport(long index, ulong digest, bool isSame)
    {
        if (index >= ReportedIndex) (ReportedIndex, ReportedDigest) = (index, digest);
        if (!isSame)
        {
            // Ignore a delayed report from an earlier incarnation of a peer that agrees by now.
            if (index <= AgreedIndex) return;
            DiffersFrom = DiffersFrom == 0 ? index : Math.Min(DiffersFrom, index);
            return;
        }

        AgreedIndex = Math.Max(AgreedIndex, index);

        // The peer has restarted in the meantime, and has reached the correct state from its log.
        if (AgreedIndex >= DiffersFrom) DiffersFrom = 0;
    }
}
