using DEngine.Core.StateMachine;
using DEngine.Engine;
using DEngine.Hosting.Tests.Engine;
using DEngine.Protocol.Messages;
using DEngine.Tests.Releases;

namespace DEngine.Hosting.Tests.Machines;

/// <summary>An application changes its code while its cluster runs.</summary>
public sealed class ReleaseTests
{
    [Fact]
    public async Task A_canary_its_rollback_and_a_full_release_lose_nothing_under_writes()
    {
        await using EngineCluster cluster = await StartAsync(3, () => new FirstTill());
        await Assert.ThrowsAsync<ApplyFailedException>(async () => await cluster.Any.StateMachine<FirstTill>().ProposeAsync(new FirstCommand.Refund(100)));
        await using DEngineClient client = DEngineClient.Connect([.. Enumerable.Range(1, 3).Select(cluster.EndpointOf)]);
        using var stop = new CancellationTokenSource();
        Task<int> writes = Task.Run(async () =>
        {
            int count = 0;
            while (!stop.IsCancellationRequested) await client.PutAsync("count", $"{++count}");
            return count;
        });
        await cluster.Any.StateMachine<FirstTill>().ProposeAsync(new FirstCommand.Refund(1, "damaged"));

        // A node with the majority's build leads. The canary's new command is rejected, and its fix does not apply yet.
        EmbeddedEngine canary = await InstallAsync(cluster, 3, () => new Till());
        await UntilRejectedAsync(canary, "node 3 runs newer code");
        await Assert.ThrowsAsync<ApplyFailedException>(async () => await canary.StateMachine<Till>().ProposeAsync(new Refund(100)));
        Assert.Equal(2, await canary.StateMachine<Till>().ProposeAsync(new Refund(1, "late")));
        var tooEarly = await Assert.ThrowsAsync<InvalidRequestException>(() => canary.RaiseVersionAsync("till"));
        Assert.Contains("has version 1", tooEarly.Message, StringComparison.Ordinal);

        EmbeddedEngine back = await InstallAsync(cluster, 3, () => new FirstTill());
        Assert.Equal(3, await back.StateMachine<FirstTill>().ProposeAsync(new FirstCommand.Refund(1, "lost")));

        // A rollback is possible until the version is raised, so until then the new command is rejected.
        for (int node = 1; node <= 3; node++) await InstallAsync(cluster, node, () => new Till());
        await Assert.ThrowsAsync<InvalidRequestException>(async () => await cluster.Any.StateMachine<Till>().ProposeAsync(new SetLimit(5)));
        await EngineCluster.UntilAsync(async () => (await cluster.Any.GetStateMachinesAsync()).Single().Members.All(member => member.Version == 2));
        Assert.Equal(2, await cluster.Any.RaiseVersionAsync("till"));
        await cluster.Any.StateMachine<Till>().ProposeAsync(new SetLimit(500));
        Assert.Equal(103, await cluster.Any.StateMachine<Till>().ProposeAsync(new Refund(100)));

        await stop.CancelAsync();
        Assert.Equal($"{await writes}", (await client.GetAsync("count"))?.ValueText);
        foreach (EmbeddedEngine engine in cluster.Running) Assert.Equal(new Books(103, 500), await ReadAsync(engine));
        Assert.DoesNotContain(cluster.Loggers.LinesOf(EngineLog.EngineCategory), line => line.Contains("has halted", StringComparison.Ordinal));

        // It is too late to roll back, so that replica halts and the others continue.
        await cluster.StopNodeAsync(3);
        cluster.StateMachines["till"] = () => new FirstTill();
        EmbeddedEngine late = await cluster.StartNodeAsync(3);
        var outdated = await Assert.ThrowsAsync<StateMachineHaltedException>(
            async () => await late.StateMachine<FirstTill>().ReadAsync(ReadConsistency.Linearizable, till => till.State));
        Assert.Contains("needs version 2", outdated.Message, StringComparison.Ordinal);
        Assert.Equal(104, await cluster.Any.StateMachine<Till>().ProposeAsync(new Refund(1)));
    }

    [Fact]
    public async Task Without_versions_a_command_that_a_member_cannot_read_is_rejected()
    {
        await using EngineCluster cluster = await StartAsync(3, () => new FirstTill(version: 0));
        await cluster.Any.StateMachine<FirstTill>().ProposeAsync(new FirstCommand.Refund(1, "damaged"));
        await InstallAsync(cluster, 2, () => new Till(version: 0));
        await UntilRejectedAsync(await InstallAsync(cluster, 3, () => new Till(version: 0)), "on node 1 cannot read");
    }

    [Fact]
    public async Task A_changed_Apply_does_not_reinterpret_old_entries()
    {
        await using EngineCluster cluster = await StartWithoutSnapshotsAsync(() => new FirstTill(version: 0));
        await Assert.ThrowsAsync<ApplyFailedException>(async () => await cluster.Any.StateMachine<FirstTill>().ProposeAsync(new FirstCommand.Refund(100)));
        await cluster.Any.StateMachine<FirstTill>().ProposeAsync(new FirstCommand.Refund(100, "damaged"));
        await EngineCluster.UntilAsync(async () => (await cluster.Any.GetStateMachinesAsync()).Single().ComparedIndex > 0);

        EmbeddedEngine careless = await InstallAsync(cluster, 1, () => new Till(version: 0, keepsOldBehavior: false));
        await Assert.ThrowsAsync<StateMachineHaltedException>(() => ReadAsync(careless));
        Assert.Equal(100, (await ReadAsync(await InstallAsync(cluster, 1, () => new Till()))).Refunded);
    }

    [Fact]
    public async Task A_new_version_that_changes_only_the_state_of_old_entries_halts()
    {
        await using EngineCluster cluster = await StartWithoutSnapshotsAsync(() => new Sum(initial: 0));
        await cluster.Any.StateMachine<Sum>().ProposeAsync(10);
        await EngineCluster.UntilAsync(async () => (await cluster.Any.GetStateMachinesAsync()).Single().ComparedIndex > 0);
        await InstallAsync(cluster, 1, () => new Sum(initial: 0, version: 2));
        await cluster.UntilLoggedAsync("no longer give the same results");
    }

    [Fact]
    public async Task A_new_enum_value_is_rejected_even_if_another_property_already_allows_a_value_of_that_name()
    {
        await using EngineCluster cluster = await StartAsync(1, () => new Desk<Unpaid>(version: 1));
        await cluster.Any.StateMachine<Desk<Unpaid>>().ProposeAsync(new Ticket<Unpaid>(new(Paid.Cancelled), new(Unpaid.Open)));
        IReplicated<Desk<Paid>> desk = (await InstallAsync(cluster, 1, () => new Desk<Paid>(version: 2))).StateMachine<Desk<Paid>>();
        await desk.ProposeAsync(new Ticket<Paid>(new(Paid.Cancelled), new(Paid.Open)));
        await Assert.ThrowsAsync<InvalidRequestException>(async () => await desk.ProposeAsync(new Ticket<Paid>(new(Paid.Open), new(Paid.Cancelled))));
    }

    [Fact]
    public async Task Changing_the_initial_state_in_code_does_not_affect_an_existing_cluster()
    {
        await using EngineCluster cluster = await StartAsync(1, () => new Sum(initial: 1));
        await cluster.Any.StateMachine<Sum>().ProposeAsync(10);
        EmbeddedEngine changed = await InstallAsync(cluster, 1, () => new Sum(initial: 5));
        Assert.Equal(11, await changed.StateMachine<Sum>().ReadAsync(ReadConsistency.Linearizable, sum => sum.State));
    }

    [Theory]
    [InlineData(2)]
    [InlineData(100_000)]
    public async Task A_new_state_property_without_a_default_halts_the_state_machine_and_is_named_in_the_error(int snapshotEntries)
    {
        await using EngineCluster cluster = await StartAsync(1, () => new FirstTill(), snapshotEntries);
        await cluster.Any.StateMachine<FirstTill>().ProposeAsync(new FirstCommand.Refund(1, "damaged"));
        await EngineCluster.UntilAsync(() => snapshotEntries > 2 || cluster.Any.Metrics.SnapshotIndex >= cluster.Any.Metrics.AppliedIndex - 1);
        EmbeddedEngine changed = await InstallAsync(cluster, 1, () => new StrictTill());
        var rejected = await Assert.ThrowsAsync<StateMachineHaltedException>(
            async () => await changed.StateMachine<StrictTill>().ReadAsync(ReadConsistency.Linearizable, till => till.State));
        Assert.Contains("Limit", rejected.Message, StringComparison.Ordinal);
        Assert.Equal(new Books(1), await ReadAsync(await InstallAsync(cluster, 1, () => new Till())));
    }

    private static async Task<EngineCluster> StartAsync(int nodes, Func<IStateMachine> code, int snapshotEntries = 100_000)
    {
        var cluster = new EngineCluster(nodes, options => options.Snapshot.MaxLogEntriesBeforeSnapshot = snapshotEntries)
        {
            StateMachines = { ["till"] = code },
        };
        for (int node = 1; node <= nodes; node++) await cluster.StartNodeAsync(node);
        return cluster;
    }

    /// <summary>Starts one node that writes no snapshot when it stops, so that the next release replays the log, as it does in a larger cluster.</summary>
    private static async Task<EngineCluster> StartWithoutSnapshotsAsync(Func<IStateMachine> code)
    {
        var cluster = new EngineCluster(1) { StateMachines = { ["till"] = code } };
        await cluster.StartNodeAsync(1, options => options.Snapshot.Enable = false);
        return cluster;
    }

    private static async Task<EmbeddedEngine> InstallAsync(EngineCluster cluster, int node, Func<IStateMachine> code)
    {
        await cluster.StopNodeAsync(node);
        cluster.StateMachines["till"] = code;
        EmbeddedEngine engine = await cluster.StartNodeAsync(node);
        await engine.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        return engine;
    }

    /// <summary>The new command must always be rejected. The reason settles once the leader has applied every member's announcement.</summary>
    private static async Task UntilRejectedAsync(EmbeddedEngine engine, string reason) => await EngineCluster.UntilAsync(async () =>
    {
        Exception? failure = await Record.ExceptionAsync(async () => await engine.StateMachine<Till>().ProposeAsync(new SetLimit(5)));

        // Leadership moves to the updated nodes, which can leave the outcome of a forwarded attempt unknown.
        return failure is not UnknownOutcomeException && Assert.IsType<InvalidRequestException>(failure).Message.Contains(reason, StringComparison.Ordinal);
    });

    private static async Task<Books> ReadAsync(EmbeddedEngine engine) =>
        await engine.StateMachine<Till>().ReadAsync(ReadConsistency.Linearizable, till => till.State);

    private sealed class Sum(int initial, int version = 1) : JsonStateMachine<int, int, int>(initial, version)
    {
        protected override (int, int) Apply(int sum, int number, ApplyContext context) => (sum + (number * Factor), 0);

        private int Factor => ((IVersionedStateMachine)this).Version;
    }

    private enum Unpaid
    {
        Open,
    }

    private enum Paid
    {
        Open,
        Cancelled,
    }

    private sealed record Part<TStatus>(TStatus Status);

    private sealed record Ticket<TStatus>(Part<Paid> Order, Part<TStatus> Payment);

    private sealed class Desk<TStatus>(int version) : JsonStateMachine<int, Ticket<TStatus>, int>(0, version)
    {
        protected override (int, int) Apply(int count, Ticket<TStatus> ticket, ApplyContext context) => (count + 1, 0);
    }

    private sealed record StrictBooks(int Refunded, int Limit);

    private sealed class StrictTill() : JsonStateMachine<StrictBooks, FirstCommand, int>(new(0, Limit: 100), version: 2)
    {
        protected override (StrictBooks, int) Apply(StrictBooks books, FirstCommand command, ApplyContext context) =>
            (books with { Refunded = books.Refunded + 1 }, books.Refunded + 1);
    }
}
