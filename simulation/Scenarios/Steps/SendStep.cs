using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>A hand-made frame arrives now, in the name of a node that knows nothing of it.</summary>
/// <param name="Node">The receiver.</param>
/// <param name="From">The node in whose name it is sent.</param>
/// <param name="Kind">The kind of message.</param>
internal sealed record SendStep(int Node, int From, MessageKind Kind) : NodeStep(Node)
{
    /// <summary>The fields that were given, by name: a flag is 1, and a name is the number that it has on the wire.</summary>
    public IReadOnlyDictionary<string, long> Numbers { get; init; } = new Dictionary<string, long>();

    /// <summary>The entry that the message names: the last of a log or a snapshot, the previous one, the match or the hint.</summary>
    public LogPosition Position { get; init; }

    /// <summary>The entry behind a gap.</summary>
    public LogPosition Anchor { get; init; }

    /// <summary>The terms of the empty entries that follow <see cref="Position"/>.</summary>
    public IReadOnlyList<long> Entries { get; init; } = [];
}
