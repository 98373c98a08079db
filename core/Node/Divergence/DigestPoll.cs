using DEngine.Core.Members;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Divergence;

/// <summary>
/// The digests that the other voters report for one index. A node asks for them after a leader has told it that its own digest differs from the majority's.
/// It stops only if the reports confirm this, never because of one message (M2).
/// </summary>
internal sealed class DigestPoll
{
    private readonly Dictionary<NodeId, ulong> _digests = [];

    /// <summary>Where digests are compared; 0: nothing has been asked.</summary>
    public long Index { get; private set; }

    /// <summary>Asks about an index; what was said of another one says nothing any more.</summary>
    public void Begin(long index)
    {
        if (index != Index) _digests.Clear();
        Index = index;
    }

    /// <summary>A node has said what its digest is there.</summary>
    public void Add(NodeId node, ulong digest) => _digests[node] = digest;

    /// <summary>Whether a majority of the voters has said that it has this digest.</summary>
    public bool IsMajority(Membership membership, ulong digest) =>
        membership.IsQuorum(voter => _digests.TryGetValue(voter, out ulong said) && said == digest);
}
