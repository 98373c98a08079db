namespace DEngine.Protocol.Wire;

/// <summary>
/// The flow control of one watch. Each batch has a weight, which approximates its size in bytes, and the client returns that weight as credit when it has
/// consumed the batch. Node and client must compute the same weights, so these numbers are part of the wire format.
/// </summary>
internal static class WatchWindow
{
    /// <summary>The size of the window. A node starts no new batch while the batches that await credit have at least this weight.</summary>
    public const int Weight = 256 << 10;

    /// <summary>
    /// The maximum size to which a client may widen a watch's window, by granting credit in advance. Nodes before release 0.6.0 ignore such credit.
    /// </summary>
    public const int WeightMax = 4 << 20;

    /// <summary>
    /// From wire version 4 on, a credit of this weight requests a progress batch. No batch weighs this little, so it cannot be mistaken for real credit.
    /// </summary>
    public const int ProgressRequest = 1;

    /// <summary>The weight of a batch, and of each of its events, in addition to keys and values.</summary>
    private const int ItemWeight = 128;

    /// <summary>Returns the weight of a batch, which approximates the bytes of memory that it uses.</summary>
    public static int WeightOf(WatchBatch batch)
    {
        if (batch.Unread is { } unread) return unread.Weight;
        int bytes = 0;
        for (int i = 0; i < batch.Events.Count; i++) bytes += BytesOf(batch.Events[i].Entry) + BytesOf(batch.Events[i].Previous.GetValueOrDefault());
        return WeightOf(batch.Events.Count, bytes);
    }

    /// <summary>Returns the weight of a batch with the specified number of events, and bytes of keys and values.</summary>
    public static int WeightOf(int events, int bytes) => ((1 + events) * ItemWeight) + bytes;

    private static int BytesOf(in KeyValueEntry entry) => entry.Key.Length + entry.Value.Length;
}
