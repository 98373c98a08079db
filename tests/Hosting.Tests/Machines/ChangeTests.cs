using System.Collections.Immutable;
using System.Diagnostics.Metrics;
using DEngine.Core.StateMachine;
using DEngine.Hosting.Tests.Engine;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;

namespace DEngine.Hosting.Tests.Machines;

/// <summary>A release changes the stored state, either deliberately through its hook or accidentally through a changed default.</summary>
public sealed class ChangeTests
{
    private const string Name = "shop";

    [Theory]
    [InlineData(1, 2)]
    [InlineData(1, 100_000)]
    [InlineData(2, 100_000)]
    [InlineData(0, 100_000)]
    public async Task A_changed_default_halts_the_state_machine_with_the_members_name_and_the_old_code_loses_nothing(int version, int snapshotEntries)
    {
        await using EngineCluster cluster = await StartAsync(1, () => new Shelf<Cheap>(Math.Min(version, 1)), snapshotEntries);
        await cluster.Any.StateMachine<Shelf<Cheap>>().ProposeAsync(new Cheap());
        await EngineCluster.UntilAsync(() => snapshotEntries > 2 || cluster.Any.Metrics.SnapshotIndex >= cluster.Any.Metrics.AppliedIndex - 1);

        EmbeddedEngine changed = await InstallAsync(cluster, 1, () => new Shelf<Dear>(version));
        var halted = await Assert.ThrowsAsync<StateMachineHaltedException>(() => ReadAsync<Shelf<Dear>, int>(changed, shelf => shelf.State.Count));
        Assert.All([".Price has the default 12", "the default 10", "Put the old default back"],
            part => Assert.Contains(part, halted.Message, StringComparison.Ordinal));
        await Assert.ThrowsAsync<StateMachineHaltedException>(async () => await changed.StateMachine<Shelf<Dear>>().ProposeAsync(new Dear()));
        Assert.Empty(changed.StateMachine<Shelf<Dear>>().Local.State);
        if (version == 2)
        {
            await EngineCluster.UntilAsync(async () => await Record.ExceptionAsync(() => changed.RaiseVersionAsync(Name)) is InvalidRequestException rejected
                && rejected.Message.Contains(".Price", StringComparison.Ordinal));
        }

        EmbeddedEngine back = await InstallAsync(cluster, 1, () => new Shelf<Cheap>(Math.Min(version, 1)));
        Assert.Equal(10, await ReadAsync<Shelf<Cheap>, int>(back, shelf => shelf.State.Single().Price));
    }

    [Fact]
    public async Task A_canary_with_a_changed_default_halts_alone_and_its_state_cannot_be_adopted()
    {
        await using EngineCluster cluster = await StartAsync(3, () => new Shelf<Cheap>(1));
        await cluster.Any.StateMachine<Shelf<Cheap>>().ProposeAsync(new Cheap());
        await cluster.StopNodeAsync(3);
        cluster.StateMachines[Name] = () => new Shelf<Dear>(2);
        EmbeddedEngine canary = await cluster.StartNodeAsync(3);
        await EngineCluster.UntilAsync(async () => (await cluster.Any.GetStateMachinesAsync()).Single().Members[2].Problem is not null);
        Assert.False((await canary.GetReadinessAsync()).IsReady);

        await Assert.ThrowsAsync<InvalidRequestException>(() => cluster.Any.AdoptStateAsync(Name, 3));
        await cluster.Any.StateMachine<Shelf<Cheap>>().ProposeAsync(new Cheap());
        EmbeddedEngine repaired = await InstallAsync(cluster, 3, () => new Shelf<Cheap>(2));
        Assert.Equal(20, await ReadAsync<Shelf<Cheap>, int>(repaired, shelf => shelf.State.Sum(item => item.Price)));
    }

    [Fact]
    public async Task An_updated_cluster_is_protected_from_its_upgrade_on_without_a_new_version()
    {
        await using var cluster = new EngineCluster(1) { KnownLevel = FeatureLevel.Third, StateMachines = { [Name] = () => new Shelf<Cheap>(1) } };
        await (await cluster.StartNodeAsync(1)).StateMachine<Shelf<Cheap>>().ProposeAsync(new Cheap());
        cluster.KnownLevel = FeatureLevel.Fourth;
        EmbeddedEngine updated = await InstallAsync(cluster, 1, () => new Shelf<Cheap>(1));
        long before = updated.Metrics.AppliedIndex;
        await updated.UpgradeAsync();
        await EngineCluster.UntilAsync(() => updated.Metrics.SnapshotIndex > before);

        EmbeddedEngine changed = await InstallAsync(cluster, 1, () => new Shelf<Dear>(1));
        await Assert.ThrowsAsync<StateMachineHaltedException>(() => ReadAsync<Shelf<Dear>, int>(changed, shelf => shelf.State.Count));
    }

    [Fact]
    public async Task A_release_that_was_rolled_back_may_come_again_with_another_default_for_its_new_member()
    {
        await using EngineCluster cluster = await StartAsync(1, () => new Shelf<Free>(1));
        await cluster.Any.StateMachine<Shelf<Free>>().ProposeAsync(new Free());
        await InstallAsync(cluster, 1, () => new Shelf<Cheap>(2));
        await cluster.Any.StateMachine<Shelf<Cheap>>().ProposeAsync(new Cheap());
        await InstallAsync(cluster, 1, () => new Shelf<Dear>(2));
        await RaiseAsync(cluster, 2);
        Assert.Equal(2, await ReadAsync<Shelf<Dear>, int>(cluster.Any, shelf => shelf.State.Count));

        EmbeddedEngine changed = await InstallAsync(cluster, 1, () => new Shelf<Cheap>(2));
        await Assert.ThrowsAsync<StateMachineHaltedException>(() => ReadAsync<Shelf<Cheap>, int>(changed, shelf => shelf.State.Count));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_hook_runs_once_on_every_replica_and_receives_both_versions(bool hasSnapshots)
    {
        await using var cluster = new EngineCluster(3, options => options.Snapshot.Enable = hasSnapshots) { StateMachines = { [Name] = () => new Diary(2) } };
        for (int node = 1; node <= 3; node++) await cluster.StartNodeAsync(node);
        await cluster.Any.StateMachine<Diary>().ProposeAsync("begun");
        for (int node = 1; node <= 3; node++) await InstallAsync(cluster, node, () => new Diary(4));
        Assert.Equal("begun", await LinesAsync(cluster.Any));

        await RaiseAsync(cluster, 4);
        Assert.Equal(4, await cluster.Any.RaiseVersionAsync(Name));
        await InstallAsync(cluster, 3, () => new Diary(4));
        foreach (EmbeddedEngine engine in cluster.Running) Assert.Equal("begun v2-v4", await LinesAsync(engine));
    }

    [Fact]
    public async Task A_raise_that_would_run_a_hook_waits_for_the_upgrade()
    {
        await using var cluster = new EngineCluster(1) { KnownLevel = FeatureLevel.Third, StateMachines = { [Name] = () => new Diary(1) } };
        await cluster.StartNodeAsync(1);
        await cluster.Any.StateMachine<Diary>().ProposeAsync("begun");
        cluster.KnownLevel = FeatureLevel.Fourth;
        EmbeddedEngine updated = await InstallAsync(cluster, 1, () => new Diary(int.MaxValue));
        Assert.Equal(ErrorCodes.UpgradeRequired, (await Assert.ThrowsAsync<InvalidRequestException>(() => updated.RaiseVersionAsync(Name))).Code);

        await updated.UpgradeAsync();
        await RaiseAsync(cluster, int.MaxValue);
        Assert.Equal($"begun v1-v{int.MaxValue}", await LinesAsync(updated));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_hook_that_throws_halts_the_state_machine_until_it_is_fixed_or_skipped(bool isFixed)
    {
        await using EngineCluster cluster = await StartAsync(1, () => new Diary(1));
        await cluster.Any.StateMachine<Diary>().ProposeAsync("begun");
        await InstallAsync(cluster, 1, () => new Diary(3, throwsAt: 3));
        await RaiseAsync(cluster, 3);
        var halted = await Assert.ThrowsAsync<StateMachineHaltedException>(() => LinesAsync(cluster.Any));
        Assert.Contains("OnVersionRaised has failed", halted.Message, StringComparison.Ordinal);

        if (isFixed)
        {
            await InstallAsync(cluster, 1, () => new Diary(3));
        }
        else
        {
            long index = (await cluster.Any.GetStateMachinesAsync()).Single().Members.Single().HaltedAt!.Value;
            await EngineCluster.UntilAsync(async () => await Record.ExceptionAsync(() => cluster.Any.SkipCommandAsync(Name, index)) is null);
        }

        Assert.Equal(isFixed ? "begun v1-v3" : "begun", await LinesAsync(cluster.Any));
    }

    [Fact]
    public async Task A_member_can_be_renamed_in_two_releases_as_the_manual_describes()
    {
        await using EngineCluster cluster = await StartAsync(1, () => new FirstHall());
        await cluster.Any.StateMachine<FirstHall>().ProposeAsync(25);
        await InstallAsync(cluster, 1, () => new SecondHall());
        await cluster.Any.StateMachine<SecondHall>().ProposeAsync(30);
        await InstallAsync(cluster, 1, () => new FirstHall());
        Assert.Equal(30, await ReadAsync<FirstHall, int>(cluster.Any, hall => hall.State.Cost));

        await InstallAsync(cluster, 1, () => new SecondHall());
        long before = cluster.Any.Metrics.AppliedIndex;
        await RaiseAsync(cluster, 2);
        await EngineCluster.UntilAsync(() => cluster.Any.Metrics.SnapshotIndex > before);
        await InstallAsync(cluster, 1, () => new ThirdHall());
        Assert.Equal(30, await ReadAsync<ThirdHall, int?>(cluster.Any, hall => hall.State.Price));
        Assert.Equal(31, await cluster.Any.StateMachine<ThirdHall>().ProposeAsync(31));
    }

    [Fact]
    public async Task A_service_with_another_default_in_a_pending_timer_halts_before_the_timer_fires()
    {
        await using EngineCluster cluster = await StartAsync(1, () => new Reminders<Cheap>(1, new Cheap()));
        await cluster.Any.Service(Name).SendAsync(new Remind(""));

        EmbeddedEngine changed = await InstallAsync(cluster, 1, () => new Reminders<Dear>(1, new Dear()));
        var halted = await Assert.ThrowsAsync<StateMachineHaltedException>(async () => await changed.Service(Name).SendAsync(new Remind("")));
        Assert.Contains("Item.Price has the default 12", halted.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_hook_of_a_service_can_set_a_timer()
    {
        await using EngineCluster cluster = await StartAsync(1, () => new Reminders<Cheap>(1, new Cheap()));
        await cluster.Any.Service(Name).SendAsync(new Remind(""));
        EmbeddedEngine updated = await InstallAsync(cluster, 1, () => new Reminders<Cheap>(2, new Cheap()));
        await RaiseAsync(cluster, 2);
        await EngineCluster.UntilAsync(() => updated.StateMachine<Reminders<Cheap>>().Local.State == 1);
    }

    [Fact]
    public async Task The_size_of_a_service_is_a_metric_that_includes_its_timers()
    {
        await using EngineCluster cluster = await StartAsync(1, () => new Reminders<Cheap>(1, new Cheap(new string('x', 50_000))));
        long bytes = 0;
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter == cluster.Any.Metrics.Meter && instrument.Name == "dengine_state_machine_bytes") listener.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((_, value, tags, _) => bytes = tags is [("machine", Name)] ? value : 0);
        listener.Start();

        foreach (string key in (string[])["a", "b"]) await cluster.Any.Service(Name).SendAsync(new Remind(key));
        await EngineCluster.UntilAsync(() =>
        {
            listener.RecordObservableInstruments();
            return bytes is > 100_000 and < 101_000;
        });
    }

    private static async Task<EngineCluster> StartAsync(int nodes, Func<IStateMachine> code, int snapshotEntries = 100_000)
    {
        var cluster = new EngineCluster(nodes, options => options.Snapshot.MaxLogEntriesBeforeSnapshot = snapshotEntries) { StateMachines = { [Name] = code } };
        for (int node = 1; node <= nodes; node++) await cluster.StartNodeAsync(node);
        return cluster;
    }

    private static async Task<EmbeddedEngine> InstallAsync(EngineCluster cluster, int node, Func<IStateMachine> code)
    {
        await cluster.StopNodeAsync(node);
        cluster.StateMachines[Name] = code;
        EmbeddedEngine engine = await cluster.StartNodeAsync(node);
        await engine.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        return engine;
    }

    /// <summary>Retries the version raise, which is rejected or does nothing until the log has every member's new version.</summary>
    private static Task RaiseAsync(EngineCluster cluster, int version) => EngineCluster.UntilAsync(async () =>
    {
        _ = await Record.ExceptionAsync(() => cluster.Any.RaiseVersionAsync(Name));
        return (await cluster.Any.GetStateMachinesAsync()).Single().Version == version;
    });

    private static async Task<TResult> ReadAsync<TMachine, TResult>(EmbeddedEngine engine, Func<TMachine, TResult> query)
        where TMachine : class, IStateMachine => await engine.StateMachine<TMachine>().ReadAsync(ReadConsistency.Linearizable, query);

    private static Task<string> LinesAsync(EmbeddedEngine engine) => ReadAsync<Diary, string>(engine, diary => string.Join(' ', diary.State));

    private sealed record Free(string Label = "");

    [MessageName("Item")]
    private sealed record Cheap(string Label = "", int Price = 10);

    [MessageName("Item")]
    private sealed record Dear(string Label = "", int Price = 12);

    private sealed class Shelf<TItem>(int version) : JsonStateMachine<ImmutableList<TItem>, TItem, int>([], version)
    {
        protected override (ImmutableList<TItem>, int) Apply(ImmutableList<TItem> items, TItem item, ApplyContext context) => (items.Add(item), 0);
    }

    private sealed record Remind(string Key) : ICommand<int>;

    /// <summary>A service whose state counts the timers that have fired.</summary>
    private sealed class Reminders<TItem> : ReplicatedService<int>
        where TItem : notnull
    {
        private readonly TItem _item;

        public Reminders(int version, TItem item)
            : base(0, version)
        {
            _item = item;
            AddTimer<TItem>((fired, _, _) => fired + 1);
            AddCommand<Remind, int>((fired, remind, context) =>
            {
                context.Schedule($"reminder/{remind.Key}", TimeSpan.FromDays(1), item);
                return (fired, 0);
            });
        }

        protected override int OnVersionRaised(int state, int previousVersion, ApplyContext context)
        {
            context.Schedule("raised", TimeSpan.Zero, _item);
            return state;
        }
    }

    private sealed class Diary(int version, int throwsAt = 0) : JsonStateMachine<ImmutableList<string>, string, int>([], version)
    {
        protected override (ImmutableList<string>, int) Apply(ImmutableList<string> lines, string line, ApplyContext context) => (lines.Add(line), 0);

        protected override ImmutableList<string> OnVersionRaised(ImmutableList<string> lines, int previousVersion, ApplyContext context) =>
            context.Version == throwsAt ? throw new InvalidOperationException("not yet") : lines.Add($"v{previousVersion}-v{context.Version}");
    }

    private sealed record Before(int Cost);

    private sealed record Between(int? Cost = null, int? Price = null);

    private sealed record After(int? Price = null);

    private sealed class FirstHall() : JsonStateMachine<Before, int, int>(new(10), version: 1)
    {
        protected override (Before, int) Apply(Before hall, int price, ApplyContext context) => (new(price), price);
    }

    private sealed class SecondHall() : JsonStateMachine<Between, int, int>(new(Price: 10), version: 2)
    {
        protected override (Between, int) Apply(Between hall, int price, ApplyContext context) =>
            (context.Version < 2 ? hall with { Cost = price } : hall with { Price = price }, price);

        protected override Between OnVersionRaised(Between hall, int previousVersion, ApplyContext context) =>
            previousVersion < 2 ? hall with { Price = hall.Cost, Cost = null } : hall;
    }

    private sealed class ThirdHall() : JsonStateMachine<After, int, int>(new(10), version: 3)
    {
        protected override (After, int) Apply(After hall, int price, ApplyContext context) => (new(price), price);
    }
}
