using System.ComponentModel;
using DEngine.Core.Output;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Witnesses;

/// <summary>What there is to tell of witnesses.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum WitnessStage : byte
{
    /// <summary>This leader commits with a witness in place of a server: new writes have fewer full copies.</summary>
    ReliedOn,

    /// <summary>The servers are a quorum by themselves again.</summary>
    Relieved,

    /// <summary>The peer refuses this node its vote: it has witnessed entries that only other servers have.</summary>
    Ahead,

    /// <summary>The peer takes this node for a witness, and its own configuration does not: what came without data was ignored.</summary>
    NotAgreed,
}

/// <summary>Something about a witness, for people. What lasts is told again and again.</summary>
/// <param name="Stage">Which.</param>
/// <param name="Peer">The other node; none: no single one.</param>
/// <param name="Index">Where the witness's log ends.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record WitnessEvent(WitnessStage Stage, NodeId Peer = default, long Index = 0) : NodeEvent;
