using DEngine.Core.Output;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Witnesses;

/// <summary>The conditions involving witnesses that a node reports.</summary>
internal enum WitnessStage : byte
{
    /// <summary>
    /// This leader commits with a witness (a voter that stores no data) in place of a server (a voter that does), so new writes have fewer full
    /// copies.
    /// </summary>
    ReliedOn,

    /// <summary>The servers are a quorum by themselves again.</summary>
    Relieved,

    /// <summary>The peer, a witness, denies this node its vote, because it has witnessed entries that only other servers have.</summary>
    Ahead,

    /// <summary>The peer treats this node as a witness, but this node's own configuration does not. Whatever arrived without data was ignored.</summary>
    NotAgreed,
}

/// <summary>Reports a condition involving a witness to operators. A lasting condition is reported repeatedly.</summary>
/// <param name="Stage">The condition.</param>
/// <param name="Peer">The other node, or none if the condition does not concern a single node.</param>
/// <param name="Index">The last index of the witness's log.</param>
internal sealed record WitnessEvent(WitnessStage Stage, NodeId Peer = default, long Index = 0) : NodeEvent;
