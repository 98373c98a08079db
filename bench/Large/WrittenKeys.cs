namespace DEngine.Bench.Large;

/// <summary>
/// Tracks the versions that a store may hold for each key: Acknowledged &lt;= stored &lt;= Sent, where version 0 means no value. A key has one writer at a
/// time.
/// </summary>
internal sealed record WrittenKeys(int ValueBytes, int[] Acknowledged, int[] Sent)
{
    public int Keys => Sent.Length;

    public int RecordBytes => Records.KeyBytes + ValueBytes;

    public int StoredKeys => Acknowledged.Count(version => version > 0);

    /// <summary>The number of acknowledged puts. Each one increments a version by one.</summary>
    public long Puts => Acknowledged.Sum(version => (long)version);

    public static WrittenKeys OfKeys(int keys, int valueBytes) => new(valueBytes, new int[keys], new int[keys]);

    public static WrittenKeys OfLargeValues(int dataMb) =>
        OfKeys((int)Math.Ceiling(dataMb * 1e6 / (Records.KeyBytes + Records.LargeValueBytes)), Records.LargeValueBytes);

    /// <summary>Returns a random key that belongs to this writer, which is a key whose remainder modulo the number of writers is the writer's number.</summary>
    public int PickRandomKey(Random random, int writer, int writers) => (random.Next((Keys - writer + writers - 1) / writers) * writers) + writer;

    /// <summary>
    /// Runs <paramref name="save"/>, and returns the versions that its backup may contain: everything that was acknowledged before it, and nothing that is sent
    /// after it.
    /// </summary>
    public async Task<WrittenKeys> TrackBackupAsync(Func<Task> save)
    {
        int[] before = [.. Acknowledged];
        await save();
        return new WrittenKeys(ValueBytes, before, [.. Sent]);
    }
}
