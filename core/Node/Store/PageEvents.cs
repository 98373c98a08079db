using DEngine.Core.Output;

namespace DEngine.Core.Nodes;

/// <summary>A value of this node's state cannot be read any more, or, with a null, all can again.</summary>
/// <param name="Damage">With file and offset, for people.</param>
/// <param name="HasPeers">Another voter has the data.</param>
internal sealed record PagesDamaged(string? Damage, bool HasPeers) : NodeEvent
{
    /// <summary>Of one such value.</summary>
    public ReadOnlyMemory<byte> Key { get; init; }

    /// <summary>The system refuses to read it, and its bytes may be sound.</summary>
    public bool MayPass { get; init; }
}

/// <summary>The system has refused to read a value that the next entry needs. The node applies nothing, and tries again until the read succeeds.</summary>
/// <param name="Failure">Names the file and the error.</param>
internal sealed record PageUnreadable(string Failure) : NodeEvent
{
    /// <summary>No entry needs the value, but a peer that is to get the whole state.</summary>
    public bool IsForPeer { get; init; }
}

/// <summary>The system keeps refusing to read a part of a page. Memory has that part, so the page is written again without a peer.</summary>
/// <param name="Failure">Names the file and the error.</param>
internal sealed record PageRewritten(string Failure) : NodeEvent;

internal sealed record ValueWaitChanged(ValueWait Wait) : NodeEvent;

/// <summary>Whether the next committed entry needs a value that the node has failed to read.</summary>
internal enum ValueWait
{
    None,

    /// <summary>The error may pass, or a peer may give the value back.</summary>
    ForRepair,

    /// <summary>The error stays, and no other voter has the data. The node still goes on if the value can be read again.</summary>
    ForOperator,
}
