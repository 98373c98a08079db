using DEngine;

const string Prefix = "services/web/";
if (args is not [string name, string address])
{
    Console.Error.WriteLine("usage: service-discovery NAME ADDRESS");
    return 2;
}

using var stopping = new CancellationTokenSource();
Console.CancelKeyPress += (_, press) =>
{
    press.Cancel = true;
    stopping.Cancel();
};

await using var store = DEngineClient.Connect(Environment.GetEnvironmentVariable("DENGINE_ENDPOINTS") ?? "127.0.0.1:9081");
await Task.WhenAll(KeepRunningAsync(RegisterAsync), KeepRunningAsync(WatchAsync));
return 0;

// The key lives as long as the lease, and the lease as long as this process reaches the cluster.
async Task RegisterAsync(CancellationToken cancellationToken)
{
    await using KeyLease lease = await store.LeaseAsync(TimeSpan.FromSeconds(5), cancellationToken);
    await store.PutAsync(Prefix + name, address, new PutOptions { Lease = lease.Id }, cancellationToken);
    await Task.WhenAny(Task.Delay(Timeout.Infinite, lease.Lost), Task.Delay(Timeout.Infinite, cancellationToken));
    if (lease.Lost.IsCancellationRequested) Console.Error.WriteLine("The lease is lost; registering again.");
}

// Reads the list, then watches from the next revision: no change is missed, and none comes twice.
async Task WatchAsync(CancellationToken cancellationToken)
{
    RangeResult list = await store.GetRangeAsync(KeyRange.Prefix(Prefix), new() { Limit = 1 }, cancellationToken);
    var instances = new SortedDictionary<string, string>();
    await foreach (KeyValueEntry entry in store.ScanAllAsync(KeyRange.Prefix(Prefix), new() { Revision = list.Revision }, cancellationToken))
    {
        instances[entry.KeyText] = entry.ValueText;
    }

    Print(instances);
    await foreach (WatchBatch batch in store.WatchAsync(KeyRange.Prefix(Prefix), new() { FromRevision = list.Revision + 1 }, cancellationToken))
    {
        foreach (KeyEvent change in batch.Events)
        {
            if (change.Type == KeyEventType.Put) instances[change.Entry.KeyText] = change.Entry.ValueText;
            else instances.Remove(change.Entry.KeyText);
        }

        Print(instances);
    }
}

// Begins anew after a lost lease, an outage, or a RevisionCompactedException, which ends a watch that has fallen behind the store's history.
async Task KeepRunningAsync(Func<CancellationToken, Task> work)
{
    while (!stopping.IsCancellationRequested)
    {
        try
        {
            await work(stopping.Token);
        }
        catch (Exception error) when (error is DEngineException or OperationCanceledException)
        {
            if (stopping.IsCancellationRequested) return;
            Console.Error.WriteLine(error.Message);
            await Task.Delay(TimeSpan.FromSeconds(1));
        }
    }
}

static void Print(SortedDictionary<string, string> instances) =>
    Console.WriteLine($"instances: {string.Join(", ", instances.Select(instance => $"{instance.Key[Prefix.Length..]} at {instance.Value}"))}");
