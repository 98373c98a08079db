using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>Delivers a handcrafted frame now, on behalf of a node that knows nothing about it.</summary>
/// <param name="Node">The receiver.</param>
/// <param name="From">The node that appears to be the sender.</param>
/// <param name="Kind">The kind of message.</param>
internal sealed record SendStep(int Node, int From, MessageKind Kind) : NodeStep(Node)
{
    /// <summary>The specified fields, by name. A flag has the value 1, and an enum name has its wire value.</summary>
    public IReadOnlyDictionary<string, long> Numbers { get; init; } = new Dictionary<string, long>();

    /// <summary>The log position in the message: the last entry of a log or snapshot, the previous entry, the match or the hint.</summary>
    public LogPosition Position { get; init; }

    /// <summary>The entry that follows a gap.</summary>
    public LogPosition Anchor { get; init; }

    /// <summary>The terms of the empty entries that follow <see cref="Position"/>.</summary>
    public IReadOnlyList<long> Entries { get; init; } = [];
}
