using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Persistence;

/// <summary>Builds log write batches for tests. An entry's size includes its header, so that the totals are round numbers.</summary>
internal static class Batches
{
    public static Entry Sized(long index, int size = 100, EntryKind kind = EntryKind.Command) =>
        new(new LogPosition(1, index), kind, new byte[size - Entry.HeaderSize]);

    public static PersistBatch With(this PersistBatch batch, long first, int count = 1, int size = 100)
    {
        for (int i = 0; i < count; i++) batch.Add(Sized(first + i, size));
        return batch;
    }

    public static PersistBatch WithFills(this PersistBatch batch, long first, int count = 1, int size = 100)
    {
        for (int i = 0; i < count; i++) batch.Fills.Add(Sized(first + i, size));
        return batch;
    }

    /// <summary>
    /// Creates a batch with only one kind of content. "cut" is a truncation, "drop" removes the start of the log, and "fill" is an entry that
    /// was repaired from a peer. The name of an entry kind gives one new entry of that kind.
    /// </summary>
    public static PersistBatch Only(string part)
    {
        var batch = new PersistBatch();
        switch (part)
        {
            case "vote": return new PersistBatch { HardState = new(2, new NodeId(1)) };
            case "cut": return new PersistBatch { TruncateFrom = 3 };
            case "drop": return new PersistBatch { DropBefore = 3 };
            case "recovery": return new PersistBatch { Recovery = RecoveryReason.None };
            case "committed": return new PersistBatch { Committed = 3 };
            case "fill": return batch.WithFills(3);
            default:
                batch.Add(Sized(3, kind: Enum.Parse<EntryKind>(part)));
                return batch;
        }
    }
}
