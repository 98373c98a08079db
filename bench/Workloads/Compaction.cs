using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Primitives;

namespace DEngine.Bench.Workloads;

/// <summary>Keeps the history of a workload's store at a steady size, by using the compaction entry that a leader would write.</summary>
internal static class Compaction
{
    /// <summary>The number of puts between two compactions. Each round of the allocation budget has one compaction.</summary>
    public const int Interval = 10_000;

    /// <summary>Returns the payload of an entry that compacts everything but the last interval.</summary>
    public static ReadOnlyMemory<byte> PayloadAt(long index) => new StoreCommand.Maintain(Math.Max(0, index - Interval), QuotaBytes: 0).Encode().Fill(0, 0, 0);

    /// <summary>Checks the size of the history after a compaction. A workload without history, or with growing history, would measure something else.</summary>
    public static void Check(IStore store) =>
        Invariant.Holds(store.Engine.Keys.Changes.Count is >= Interval / 2 and < 2 * Interval, "the store keeps about one interval of history");
}
