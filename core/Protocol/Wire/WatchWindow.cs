namespace DEngine.Protocol.Wire;

/// <summary>Flow control of one watch. Node and client must weigh alike, so these numbers belong to the wire format.</summary>
internal static class WatchWindow
{
    /// <summary>A node begins no batch while batches of this weight wait for credit.</summary>
    public const int Weight = 256 << 10;

    /// <summary>A client may widen a watch's window up to this, by credit in advance. A node before release 0.6.0 ignores such credit.</summary>
    public const int WeightMax = 4 << 20;

    /// <summary>From wire version 4 on, a credit of this weight asks for a batch of progress. No batch is so light, so it is never meant as credit.</summary>
    public const int ProgressRequest = 1;

    /// <summary>What a batch, and each of its events, weighs beside keys and values.</summary>
    private const int ItemWeight = 128;

    /// <summary>About the bytes of memory that a batch holds.</summary>
    public static int WeightOf(WatchBatch batch)
    {
        if (batch.Unread is { } unread) return unread.Weight;
        int bytes = 0;
        for (int i = 0; i < batch.Events.Count; i++) bytes += BytesOf(batch.Events[i].Entry) + BytesOf(batch.Events[i].Previous.GetValueOrDefault());
        return WeightOf(batch.Events.Count, bytes);
    }

    /// <summary>Of a batch of so many events, with so many bytes of keys and values.</summary>
    public static int WeightOf(int events, int bytes) => ((1 + events) * ItemWeight) + bytes;

    private static int BytesOf(in KeyValueEntry entry) => entry.Key.Length + entry.Value.Length;
}
