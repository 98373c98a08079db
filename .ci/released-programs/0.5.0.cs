// An application of release 0.5.0. It uses calls, dated and failed timers, a service's unit test, and an encrypted archive. See test-released-binary.sh.
using System.Collections.Immutable;
using DEngine;

// The directory, the key and the archive stay from the run on the released libraries to the run on today's.
int run = Directory.Exists("data") ? 2 : 1;
string place = Directory.CreateDirectory("archive").FullName, key = Path.GetFullPath("archive.key");
BackupArchive.AddKey(key);
var services = new EngineServices { StateMachines = { ["shop"] = () => new Shop() } };
using var archive = new BackupArchive(place, services) { EncryptionKeyPath = key };

ServiceTest<Orders> test = ServiceTest.Of(new Shop());
test.Send(new Order("paid", 1990));
test.Send(new Order("forgotten", 500));
Expect(true, test.Calls.Contains(new TestCall("paid", new Charge(1990))));
test.Answer("paid", "r-1");
test.Advance(TimeSpan.FromHours(2));
Expect("Answered r-1", test.Query(new StatusOf("paid")));
Expect("Unknown", test.Query(new StatusOf("forgotten")));

HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
builder.Services.AddDEngine(options =>
{
    options.Cluster = new() { NodeId = 1, ListenAddress = "127.0.0.1:0", InitialCluster = [new() { Id = 1, Address = "127.0.0.1:0" }], DbRootDir = "data" };
    options.Backup = new() { To = place, IntervalSecs = 1, EncryptionKeyPath = key, KeepMonthly = 12, Merge = true };
    options.Limits.MaxTxnOps = 256;
});
builder.Services.AddDEngineService<Shop>("shop")
    .AddCallHandler<Charge, Cashier>(new CallHandlerOptions { Concurrency = 8, PauseMin = TimeSpan.FromMilliseconds(10) });
RestorePoint saved;
using (IHost host = builder.Build())
{
    await host.StartAsync();
    EmbeddedEngine engine = host.Services.GetRequiredService<EmbeddedEngine>();
    await engine.WaitReadyAsync();
    await UntilAsync(async () => (await archive.ListAsync()).Count > 0);

    var shop = host.Services.GetRequiredKeyedService<IServiceClient>("shop");
    await shop.SendAsync(new Order($"paid {run}", 1990));
    await shop.SendAsync(new Order($"declined {run}", 1_000_000));
    await shop.SendAsync(new Order($"hanging {run}", 0));
    await UntilAsync(async () => await shop.QueryAsync(new StatusOf($"paid {run}")) == $"Answered receipt for paid {run}");
    await UntilAsync(async () => await shop.QueryAsync(new StatusOf($"declined {run}")) == "Failed over the limit");

    // Each run leaves a pending call and a failed timer. The second run ends those of the first.
    await shop.SendAsync(new Close($"closed {run}", IsBroken: false));
    await shop.SendAsync(new Close($"broken {run}", IsBroken: true));
    await UntilAsync(async () => await shop.QueryAsync(new StatusOf($"closed {run}")) == "closed");
    await UntilAsync(async () => (await engine.GetStateMachineAsync("shop")).FailedCount == run);
    StateMachineDetails details = await engine.GetStateMachineAsync("shop");
    Expect(run, details.Calls.Count);
    Expect(new RetryFailedResult(0, run), await engine.RetryFailedAsync("shop"));
    if (run == 2)
    {
        Expect(true, await engine.GiveUpCallAsync("shop", "hanging 1"));
        Expect("Unknown", await shop.QueryAsync(new StatusOf("hanging 1")));
        Expect(2, await engine.DropFailedAsync("shop", index: null));
    }

    saved = await engine.BackUpNowAsync();
    await host.StopAsync();
}

Expect(true, (await archive.VerifyAsync()).IsSound);
using var backup = new MemoryStream();
await archive.SaveAsync(backup, saved);
await EmbeddedEngine.RestoreSnapshotAsync(new MemoryStream(backup.ToArray()), $"restored-{run}", 1, services);
await using (EmbeddedEngine restored = await EmbeddedEngine.StartInDirectoryAsync($"restored-{run}", services))
    Expect("Answered receipt for paid 1", await restored.Service("shop").QueryAsync(new StatusOf("paid 1")));

await using (DEngineClient server = DEngineClient.Connect(args[0]))
{
    string reverted = $"{Guid.NewGuid()}";
    long good = await server.PutAsync(reverted, "good");
    await server.DeleteAsync(reverted);
    using RevertPlan plan = await server.PlanRevertAsync(KeyRange.Key(reverted), good);
    await plan.ApplyAsync();
    Expect(0, await plan.ReadUndoneAsync().CountAsync());
    await server.DeleteAsync(reverted);
    Expect(1, await plan.ReadUndoneAsync().CountAsync());
}

Console.WriteLine(typeof(DEngineClient).Assembly.GetName().Version!.ToString(3));

static async Task UntilAsync(Func<Task<bool>> isSo)
{
    while (!await isSo()) await Task.Delay(50);
}

static void Expect(object? expected, object? actual)
{
    if (!Equals(expected, actual)) throw new InvalidOperationException($"expected {expected}, not {actual}");
}

record Order(string Id, int Cents) : ICommand<bool>;
record Close(string Id, bool IsBroken) : ICommand<bool>;
record StatusOf(string Id) : IQuery<string?>;
record Charge(int Cents) : ICall<string>;
record Closing(string Id, bool IsBroken);
sealed record Orders(ImmutableSortedDictionary<string, string> Status);

class Shop : ReplicatedService<Orders>
{
    public Shop() : base(new Orders(ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal)))
    {
        AddCommand<Order, bool>((orders, order, context) =>
        {
            if (context.IsCallPending(order.Id)) return (orders, false);
            context.Call(order.Id, new Charge(order.Cents));
            return (orders, true);
        });
        AddCall<Charge, string>((orders, _, result, _) => new Orders(orders.Status.SetItem(result.Key, result.Outcome switch
        {
            CallOutcome.Answered => $"Answered {result.Answer}",
            CallOutcome.Failed => $"Failed {result.Error}",
            _ => "Unknown",
        }))).GiveUpAfter(TimeSpan.FromHours(1));
        AddCommand<Close, bool>((orders, close, context) =>
        {
            context.ScheduleAt(close.Id, context.UtcNow.AddMilliseconds(100), new Closing(close.Id, close.IsBroken));
            return (orders, true);
        });
        AddTimer<Closing>((orders, closing, _) =>
            closing.IsBroken ? throw new InvalidOperationException("broken") : new Orders(orders.Status.SetItem(closing.Id, "closed")));
        AddQuery<StatusOf, string?>((orders, query, context) => context.Caller is null ? orders.Status.GetValueOrDefault(query.Id) : null);
    }
}

class Cashier : ICallHandler<Charge, string>
{
    public async Task<string> CallAsync(Charge charge, CallAttempt attempt, CancellationToken cancellationToken)
    {
        if (attempt.Number == 1) throw new IOException("the bank is busy");
        if (charge.Cents == 0) await Task.Delay(Timeout.Infinite, cancellationToken);
        return charge.Cents > 100_000 ? throw new CallFailedException("over the limit") : $"receipt for {attempt.Key}";
    }
}
