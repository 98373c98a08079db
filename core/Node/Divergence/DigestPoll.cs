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

    /// <summary>The index at which digests are compared, or 0 if no poll has begun.</summary>
    public long Index { get; private set; }

    /// <summary>Begins a poll at an index. Reports for any other index are discarded.</summary>
    public void Begin(long index)
    {
        if (index != Index) _digests.Clear();
        Index = index;
    }

    /// <summary>Records a node's digest at the poll's index.</summary>
    public void Add(NodeId node, ulong digest) => _digests[node] = digest;

    /// <summary>Returns whether a majority of the voters has reported this digest.</summary>
    public bool IsMajority(Membership membership, ulong digest) =>
        membership.IsQuorum(voter => _digests.TryGetValue(voter, out ulong reported) && reported == digest);
}
