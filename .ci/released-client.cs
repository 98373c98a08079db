// A client that test-released.sh compiles against the last release, and runs against the current server. It prints the version of its library.
using DEngine;
using static DEngine.Txn;

await using DEngineClient client = DEngineClient.Connect(args[0]);
await UseAsync(client);

await client.Auth.AddUserAsync("root", "a password");
await client.Auth.GrantRoleAsync("root", "root");
await client.Auth.EnableAsync();
await using var root = new DEngineClient(new DEngineClientOptions { Endpoints = [args[0]], User = "root", Password = "a password" });
await UseAsync(root);
try
{
    await client.PutAsync("a", "without credentials");
}
catch (UnauthenticatedException)
{
    await root.Auth.DisableAsync();
    await client.Auth.DeleteUserAsync("root");
    Console.WriteLine(typeof(DEngineClient).Assembly.GetName().Version!.ToString(3));
}

static async Task UseAsync(IKeyValueClient store)
{
    string prefix = $"{Guid.NewGuid()}/", stock = prefix + "stock";
    long stocked = await store.PutAsync(stock, "3");
    Expect(true, (await store.CommitAsync(If(Value(stock).Is("3")).Then(Put(stock, "2")).Else(Get(stock)))).Succeeded);
    Expect("3", (await store.GetAtAsync(stock, stocked))?.ValueText);
    Expect("2", (await store.ScanAsync(prefix)).Entries.Single().ValueText);

    await using (KeyLease lease = await store.LeaseAsync(TimeSpan.FromMinutes(1)))
    {
        await store.PutAsync(prefix + "leased", "x", new PutOptions { Lease = lease.Id });
        Expect(lease.Id, (await store.RenewLeaseAsync(lease.Id))?.Id);
    }

    await store.PutAsync(prefix + "offer", "x", TimeSpan.FromMilliseconds(200));
    string[] events = await store.WatchAsync(KeyRange.Prefix(prefix), new KeyWatchOptions { FromRevision = stocked }).SelectMany(batch => batch.Events)
        .Select(change => $"{change.Type} {change.Entry.KeyText[prefix.Length..]}").Take(6).ToArrayAsync();
    Expect("Put stock, Put stock, Put leased, Delete leased, Put offer, Delete offer", string.Join(", ", events));

    await using (KeyView<int> view = await store.OpenJsonViewAsync<int>(prefix + "counters/"))
    {
        long counted = await store.PutJsonAsync(prefix + "counters/visits", 1, CancellationToken.None);
        Expect(1, (await view.WaitForAsync(counted))["visits"]);
        Expect(2, await store.UpdateJsonAsync<int>(prefix + "counters/visits", visits => visits + 1));
    }

    using (RevertPlan plan = await store.PlanRevertAsync(KeyRange.Key(stock), stocked)) await plan.ApplyAsync();
    Expect("3", (await store.GetAsync(stock))?.ValueText);

    await using KeyLock held = await store.LockAsync(prefix + "lock", new KeyLockOptions { TimeToLive = TimeSpan.FromMinutes(1) });
    Expect(null, await store.TryLockAsync(prefix + "lock"));
    Expect(true, (await store.CommitAsync(If(held.IsHeld).Then(Put(prefix + "done", "yes")))).Succeeded);
    Expect(false, held.Lost.IsCancellationRequested);
}

static void Expect(object? expected, object? actual)
{
    if (!Equals(expected, actual)) throw new InvalidOperationException($"expected {expected}, not {actual}");
}
