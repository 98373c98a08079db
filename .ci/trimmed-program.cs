// Exercises the features that an application with PublishTrimmed or PublishAot may use: a configuration section, a JSON state machine, a service, a
// leader service and a client.
// See test-packages.sh.
using System.Collections.Immutable;
using System.Text.Json.Serialization;
using DEngine;
using DEngine.Core.StateMachine;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

NativeRules.Check();

// The second run replays the log of the first.
for (int start = 1; start <= 2; start++)
{
    HostApplicationBuilder builder = Host.CreateApplicationBuilder(args);
    builder.Services.AddDEngine<Tally>(builder.Configuration.GetSection("DEngine"));
    builder.Services.AddDEngineService<Pantry>("pantry");
    builder.Services.AddDEngineClient(builder.Configuration.GetSection("ConnectionStrings:Store"));
    builder.Services.AddLeaderHostedService<Counter>();
    using IHost host = builder.Build();
    await host.RunAsync();
}

record Add(string Name, int Count);

record Counts(ImmutableSortedDictionary<string, int> ByName);

record Store(string Name) : ICommand<Counts>;

record Stored(string Name) : IEvent;

[JsonSerializable(typeof(Store))]
[JsonSerializable(typeof(Stored))]
[JsonSerializable(typeof(Counts))]
[JsonSerializable(typeof(Add))]
[JsonSerializable(typeof(int))]
partial class AppJson : JsonSerializerContext;

class Tally()
    : JsonStateMachine<Counts, Add, int>(new Counts(ImmutableSortedDictionary.Create<string, int>(StringComparer.Ordinal)), version: 1, AppJson.Default.Options)
{
    protected override (Counts, int) Apply(Counts counts, Add add, ApplyContext context)
    {
        int sum = counts.ByName.GetValueOrDefault(add.Name) + add.Count;
        return (new Counts(counts.ByName.SetItem(add.Name, sum)), sum);
    }
}

class Pantry : ReplicatedService<Counts>
{
    public Pantry() : base(new Counts(ImmutableSortedDictionary.Create<string, int>(StringComparer.Ordinal)), json: AppJson.Default.Options)
    {
        AddCommand<Store, Counts>((counts, store, context) =>
        {
            context.Emit(new Stored(store.Name));
            var next = new Counts(counts.ByName.SetItem(store.Name, counts.ByName.GetValueOrDefault(store.Name) + 1));
            return (next, next);
        }).Expose();
        AddEvent<Stored>().Expose();
    }
}

class Counter(IReplicated<Tally> tally, EmbeddedEngine engine, DEngineClient store, IHostApplicationLifetime lifetime) : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        int sum = await tally.ProposeAsync(new Add("ada", 1), stoppingToken);
        await store.PutJsonAsync("sum", sum, AppJson.Default.Int32, stoppingToken);
        IServiceClient pantry = store.Service("pantry", AppJson.Default.Options);
        Counts counts = await pantry.SendAsync(new Store("cr\u00e8me"), stoppingToken);
        ServiceEvent first = await pantry.ReadEventsAsync(default, stoppingToken).FirstAsync(stoppingToken);
        if (!first.Is(out Stored? stored) || counts.ByName[stored.Name] != sum)
            throw new InvalidOperationException("The service returned an unexpected event or count.");
        await engine.WriteSnapshotAsync(Stream.Null, cancellationToken: stoppingToken);
        Console.WriteLine($"ada: {(await store.GetJsonAsync("sum", AppJson.Default.Int32, Consistency.Linearizable, stoppingToken))?.Value}");
        lifetime.StopApplication();
    }
}
