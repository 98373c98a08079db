using DEngine.Core.Output;

namespace DEngine.Core.Nodes;

/// <summary>Reports that a value in this node's state can no longer be read or, if the description is null, that all values are readable again.</summary>
/// <param name="Corruption">A human-readable description that includes the file and the offset.</param>
/// <param name="HasPeers">Whether another voter has the data.</param>
internal sealed record PagesCorrupted(string? Corruption, bool HasPeers) : NodeEvent
{
    /// <summary>The key of one unreadable value.</summary>
    public ReadOnlyMemory<byte> Key { get; init; }

    /// <summary>Whether the error may be transient: the operating system fails the read, but the bytes may be intact.</summary>
    public bool MayBeTransient { get; init; }
}

/// <summary>
/// Reports that the operating system has failed to read a value that the next entry needs. The node applies nothing, and retries until the read succeeds.
/// </summary>
/// <param name="Failure">Names the file and the error.</param>
internal sealed record PageUnreadable(string Failure) : NodeEvent
{
    /// <summary>Whether the value is needed for sending the complete state to a peer, rather than for an entry.</summary>
    public bool IsForPeer { get; init; }
}

/// <summary>
/// Reports that the operating system keeps failing to read a part of a page. That part is still in memory, so the page is rewritten without help from a peer.
/// </summary>
/// <param name="Failure">Names the file and the error.</param>
internal sealed record PageRewritten(string Failure) : NodeEvent;

internal sealed record ValueWaitChanged(ValueWait Wait) : NodeEvent;

/// <summary>Whether the next committed entry needs a value that the node has failed to read.</summary>
internal enum ValueWait
{
    None,

    /// <summary>The error may be transient, or a peer may supply the value.</summary>
    ForRepair,

    /// <summary>The error persists, and no other voter has the data. The node still continues if the value becomes readable again.</summary>
    ForOperator,
}
