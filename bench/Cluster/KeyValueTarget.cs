using DEngine.Protocol.Messages;

namespace DEngine.Bench.Cluster;

/// <summary>Generates load through <see cref="IKeyValueClient"/> instances. Workers are assigned to them round-robin.</summary>
internal sealed class KeyValueTarget(params IReadOnlyList<IKeyValueClient> clients)
{
    private const int FillWorkers = 500;

    public Keys Keys { get; init; } = Keys.Default;

    public static void CheckTransaction(bool succeeded)
    {
        if (!succeeded) throw new InvalidDataException("A transaction did not find the key that was written.");
    }

    /// <summary>Writes every key once.</summary>
    public Task FillAsync(CancellationToken cancellationToken) => Task.WhenAll(Enumerable.Range(0, FillWorkers).Select(async worker =>
    {
        for (int key = worker; key < Keys.Bytes.Length; key += FillWorkers)
            await clients[worker % clients.Count].PutAsync(Keys.Bytes[key], Keys.Value, cancellationToken);
    }));

    /// <summary>Returns a mixed request. The given percentage of its calls are reads with the node's default consistency, and the rest are puts.</summary>
    public Request Mix(int worker, int readPercent)
    {
        IKeyValueClient client = clients[worker % clients.Count];
        return async key =>
        {
            if (Random.Shared.Next(100) < readPercent) Keys.CheckRead((await client.GetAsync(Keys.Bytes[key]))?.Value.Length);
            else await client.PutAsync(Keys.Bytes[key], Keys.Value);
        };
    }

    public Request Put(int worker)
    {
        IKeyValueClient client = clients[worker % clients.Count];
        return key => client.PutAsync(Keys.Bytes[key], Keys.Value).AsTask();
    }

    public Request Get(int worker)
    {
        IKeyValueClient client = clients[worker % clients.Count];
        return async key => Keys.CheckRead((await client.GetAsync(Keys.Bytes[key], ReadConsistency.Linearizable))?.Value.Length);
    }

    /// <summary>
    /// Returns a request for a transaction that compares the version of a key, and then puts that key and a second one. The keys already exist, so every
    /// transaction must succeed.
    /// </summary>
    public Request Transact(int worker)
    {
        IKeyValueClient client = clients[worker % clients.Count];
        return async key =>
        {
            Txn transaction = Txn.If(Txn.Version(Keys.Bytes[key]).IsGreaterThan(0))
                .Then(Txn.Put(Keys.Bytes[key], Keys.Value), Txn.Put(Keys.Bytes[Keys.PartnerOf(key)], Keys.Value));
            CheckTransaction((await client.CommitAsync(transaction)).Succeeded);
        };
    }
}
