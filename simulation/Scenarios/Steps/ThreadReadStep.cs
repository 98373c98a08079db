using DEngine.Protocol.Messages;

namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>A point within a pass at which callers' threads may read the published state.</summary>
internal enum PassPoint : byte
{
    /// <summary>Between two passes.</summary>
    Rest,

    /// <summary>A frame has been sent, and may be on the wire.</summary>
    Send,

    /// <summary>An entry is about to be applied.</summary>
    Apply,

    /// <summary>A batch of entries has been applied, and is about to be published.</summary>
    Publish,

    /// <summary>A batch of entries has been published, and the clients that wait for it are about to get their responses.</summary>
    Answer,
}

/// <summary>
/// A caller's thread reads a key on a node, if the read gate admits the read. The read happens in the next pass that reaches the given point. That pass first
/// stalls there for a while, with everything that it has sent already on the wire.
/// </summary>
/// <param name="Node">The node on which the thread reads.</param>
/// <param name="Consistency">The consistency level, which is either lease or eventual.</param>
/// <param name="Key">The key to read.</param>
/// <param name="Point">The point in the pass.</param>
internal sealed record ThreadReadStep(int Node, ReadConsistency Consistency, string Key, PassPoint Point) : NodeStep(Node)
{
    /// <summary>The one-based occurrence of that point within the pass.</summary>
    public int Count { get; init; } = 1;

    /// <summary>How long the pass stalls at that point before the read, while the other nodes keep running.</summary>
    public TimeSpan Stall { get; init; }
}

/// <summary>
/// Requests a linearizable read, which no client waits for, in each of the node's next passes for as long as the node is the leader. The passes run back to
/// back.
/// </summary>
/// <param name="Node">The node that receives the reads.</param>
/// <param name="Count">The number of passes.</param>
internal sealed record ReadStormStep(int Node, int Count) : NodeStep(Node);
