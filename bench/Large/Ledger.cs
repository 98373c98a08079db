namespace DEngine.Bench.Large;

/// <summary>
/// The versions that a store may hold of each key: Acknowledged &lt;= stored &lt;= Sent, where 0 is no value. A key has one writer at a time.
/// </summary>
internal sealed record Ledger(int ValueBytes, int[] Acknowledged, int[] Sent)
{
    public int Keys => Sent.Length;

    public int RecordBytes => Records.KeyBytes + ValueBytes;

    public int StoredKeys => Acknowledged.Count(version => version > 0);

    /// <summary>Acknowledged ones: each raises a version by one.</summary>
    public long Puts => Acknowledged.Sum(version => (long)version);

    public static Ledger OfKeys(int keys, int valueBytes) => new(valueBytes, new int[keys], new int[keys]);

    public static Ledger OfLargeValues(int dataMb) =>
        OfKeys((int)Math.Ceiling(dataMb * 1e6 / (Records.KeyBytes + Records.LargeValueBytes)), Records.LargeValueBytes);

    /// <summary>A random one of the keys that belong to this writer: those that leave its number when divided by the count of writers.</summary>
    public int DrawKey(Random random, int writer, int writers) => (random.Next((Keys - writer + writers - 1) / writers) * writers) + writer;

    /// <summary>What a backup that <paramref name="save"/> makes may hold: all that was acknowledged before, and nothing that is sent afterwards.</summary>
    public async Task<Ledger> AroundAsync(Func<Task> save)
    {
        int[] before = [.. Acknowledged];
        await save();
        return new Ledger(ValueBytes, before, [.. Sent]);
    }
}
