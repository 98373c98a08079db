using DEngine.Storage.Identity;

namespace DEngine;

/// <summary>What <see cref="EngineServices.LogStorage"/> is told at each start of a node.</summary>
public sealed record LogStorageContext
{
    /// <summary>The node. Each node needs a log of its own.</summary>
    public required uint NodeId { get; init; }

    /// <summary>The node's data directory, which keeps its identity and its snapshots.</summary>
    public required string DataDirectory { get; init; }

    /// <summary>
    /// The identity of that directory and the number of this start. A storage that records them can refuse another node's log and report an older copy of its
    /// own, as <c>LogStorageFixture.CreateIn</c> checks.
    /// </summary>
    public required DirectoryLife Life { get; init; }
}
