using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>A hand-made frame arrives now, in the name of a node that knows nothing of it.</summary>
/// <param name="Node">The receiver.</param>
/// <param name="From">The node in whose name it is sent.</param>
/// <param name="Kind">The kind of message.</param>
internal sealed record SendStep(int Node, int From, MessageKind Kind) : NodeStep(Node)
{
    public long Term { get; init; }

    /// <summary>The one entry that the message names: the last of a log, the previous one, the match or the hint.</summary>
    public LogPosition Position { get; init; }

    /// <summary>The commit index; of a rejection, the index that is rejected.</summary>
    public long Index { get; init; }

    public long Round { get; init; }

    /// <summary>The vote is granted; of a request, it is for a leadership transfer.</summary>
    public bool Flag { get; init; }

    /// <summary>The terms of the empty entries that follow <see cref="Position"/>.</summary>
    public IReadOnlyList<long> Entries { get; init; } = [];
}
