using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Primitives;

namespace DEngine.Bench.Workloads;

/// <summary>Keeps the history of a workload's store steady, with the entry that a leader writes.</summary>
internal static class Compaction
{
    /// <summary>Puts between two compactions, about as many as with default settings. A round of the budget has one compaction.</summary>
    public const int Interval = 10_000;

    /// <summary>The payload of an entry that keeps the last interval.</summary>
    public static ReadOnlyMemory<byte> PayloadAt(long index) => new StoreCommand.Maintain(Math.Max(0, index - Interval), QuotaBytes: 0).Encode().Fill(0, 0, 0);

    /// <summary>After a compaction. A workload without history, or with one that grows, would measure something else.</summary>
    public static void Check(IStore store) =>
        Invariant.Holds(store.Engine.Keys.Changes.Count is >= Interval / 2 and < 2 * Interval, "the store keeps about one interval of history");
}
