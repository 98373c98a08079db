using DEngine.Storage.Identity;

namespace DEngine;

/// <summary>The information that is passed to the <see cref="EngineServices.LogStorage"/> factory each time a node starts.</summary>
public sealed record LogStorageContext
{
    /// <summary>Gets the ID of the node. Each node needs its own log.</summary>
    public required uint NodeId { get; init; }

    /// <summary>Gets the node's data directory, which holds its identity and its snapshots.</summary>
    public required string DataDirectory { get; init; }

    /// <summary>
    /// Gets the identity of the data directory, and a number that increases with each startup of the node. A custom log storage that records both can reject
    /// another node's log, and detect an older copy of its own log. To test those checks, implement <c>LogStorageFixture.CreateIn</c>.
    /// </summary>
    public required DirectoryLife Incarnation { get; init; }
}
