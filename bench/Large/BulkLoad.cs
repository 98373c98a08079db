using Google.Protobuf;

namespace DEngine.Bench.Large;

/// <summary>Writes and reads many keys as fast as a node accepts them.</summary>
internal sealed class BulkLoad(LargeStoreClient client, WrittenKeys ledger)
{
    /// <summary>The number of concurrent puts, which is one transaction for each writer.</summary>
    public const int ConcurrentPuts = Writers * TransactionPuts;

    private const int TransactionPuts = 50, Writers = 4, Readers = 32;

    /// <summary>Seeded, so that both systems get the same writes.</summary>
    private Random[] Randoms { get; init; } = [.. Enumerable.Range(1, Writers).Select(seed => new Random(seed))];

    /// <summary>Returns a load that continues the same sequence of keys over another connection.</summary>
    public BulkLoad On(LargeStoreClient other) => new(other, ledger) { Randoms = Randoms };

    /// <summary>Puts the keys from <paramref name="first"/> up to, but not including, <paramref name="end"/>, in order.</summary>
    public Task FillAsync(int first, int end, CancellationToken cancellationToken) => Parallel.ForEachAsync(
        Enumerable.Range(first, end - first).Chunk(TransactionPuts),
        new ParallelOptions { MaxDegreeOfParallelism = Writers, CancellationToken = cancellationToken },
        async (keys, stop) => await client.PutAsync(ledger, keys, stop));

    /// <summary>Performs at least the given number of puts to random keys.</summary>
    public Task OverwriteAsync(int puts, CancellationToken cancellationToken) => Parallel.ForAsync(
        0,
        Writers,
        new ParallelOptions { MaxDegreeOfParallelism = Writers, CancellationToken = cancellationToken },
        async (writer, stop) =>
        {
            for (int done = writer * TransactionPuts; done < puts; done += ConcurrentPuts)
            {
                // etcd rejects a transaction that puts a key twice.
                var keys = new HashSet<int>();
                while (keys.Count < TransactionPuts) keys.Add(ledger.PickRandomKey(Randoms[writer], writer, Writers));
                await client.PutAsync(ledger, keys, stop);
            }
        });

    /// <summary>Reads every key from the node's own state, and compares every byte. The node must have applied all acknowledged writes.</summary>
    /// <exception cref="InvalidDataException">A key's value is not one that the recorded writes could have left.</exception>
    public Task VerifyAsync(CancellationToken cancellationToken) => Parallel.ForAsync(
        0,
        ledger.Keys,
        new ParallelOptions { MaxDegreeOfParallelism = Readers, CancellationToken = cancellationToken },
        async (key, stop) =>
        {
            ByteString? value = await client.GetAsync(key, isLocal: true, stop);
            int? version = value is null ? 0 : Records.VersionOf(key, value, ledger.ValueBytes);
            if (version >= ledger.Acknowledged[key] && version <= ledger.Sent[key]) return;
            string found = version switch { null => "bytes that were never put there", 0 => "no value", _ => $"version {version}" };
            throw new InvalidDataException(
                $"{Records.Key(key).ToStringUtf8()} has {found}; version {ledger.Acknowledged[key]} was acknowledged, {ledger.Sent[key]} last sent.");
        });
}
