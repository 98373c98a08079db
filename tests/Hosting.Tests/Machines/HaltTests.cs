using System.Collections.Immutable;
using DEngine.Core.StateMachine;
using DEngine.Hosting.Tests.Engine;
using DEngine.Protocol.Messages;
using Jobs;

namespace DEngine.Hosting.Tests.Machines;

/// <summary>A state machine's fault affects only that state machine, and an operator can see it and recover from it.</summary>
public sealed class HaltTests
{
    [Fact]
    public async Task A_command_that_fails_on_every_node_halts_only_its_machine_until_it_is_skipped()
    {
        await using EngineCluster cluster = await StartAsync(3, snapshotEntries: 30);
        await ProposeAsync(cluster.Any, "first");
        var unknown = await Assert.ThrowsAsync<UnknownOutcomeException>(() => ProposeAsync(cluster.Any, "poison"));
        long index = await HaltedEverywhereAsync(cluster);
        Assert.All(["\"notes\"", $"entry {index}", "OutOfMemoryException", "application's code"],
            part => Assert.Contains(part, unknown.Message, StringComparison.Ordinal));
        await Assert.ThrowsAsync<StateMachineHaltedException>(() => ProposeAsync(cluster.Any, "refused"));
        await Assert.ThrowsAsync<StateMachineHaltedException>(() => ReadAsync(cluster.Any));
        await cluster.UntilLoggedAsync($"dengine machine skip notes {index}");

        // The store, the other state machine, snapshots and backups keep working, and the halt persists through them.
        await cluster.Any.StateMachine<JobQueue>().ProposeAsync(new Enqueue("a"));
        for (int i = 0; i < 40; i++) await cluster.Any.Client.PutAsync("key", $"{i}");
        await EngineCluster.UntilAsync(() => cluster.Running.All(engine => engine.Metrics.SnapshotIndex > index));
        await cluster.Any.WriteSnapshotAsync(Stream.Null);
        await cluster.StopNodeAsync(3);
        await cluster.StartNodeAsync(3);

        await Assert.ThrowsAsync<InvalidRequestException>(() => cluster.Any.SkipCommandAsync("notes", index - 1));
        await cluster.Any.SkipCommandAsync("notes", index);
        await cluster.Any.SkipCommandAsync("notes", index);
        await ProposeAsync(cluster.Any, "second");
        foreach (EmbeddedEngine engine in cluster.Running) Assert.Equal("first second", await ReadAsync(engine));
    }

    [Fact]
    public async Task A_node_that_halts_alone_takes_the_state_from_a_peer()
    {
        await using EngineCluster cluster = await StartAsync(3);
        await ProposeAsync(cluster.Any, "first");
        EmbeddedEngine unlucky = (await cluster.LeaderAsync()).NodeId == 1 ? cluster.Engines[1]! : cluster.Engines[0]!;
        unlucky.StateMachine<Notes>().Local.FailsOn = "second";
        await ProposeAsync(cluster.Any, "second");
        await ProposeAsync(cluster.Any, "third");
        await cluster.UntilLoggedAsync($"runs again on node {unlucky.NodeId}");
        Assert.Equal("first second third", await ReadAsync(unlucky));
    }

    [Theory]
    [InlineData("random reply")]
    [InlineData("random state")]
    public async Task Replicas_that_differ_serve_nothing_until_one_state_is_adopted(string command)
    {
        await using EngineCluster cluster = await StartAsync(3);
        await ProposeAsync(cluster.Any, command);
        await EngineCluster.UntilAsync(() => cluster.Running.All(engine => engine.Metrics.HaltedStateMachines == 1));
        var halted = await Assert.ThrowsAsync<StateMachineHaltedException>(() => ReadAsync(cluster.Any));
        Assert.InRange(halted.Message.IndexOf("application's code", StringComparison.Ordinal), 0, halted.Message.IndexOf("RAM", StringComparison.Ordinal));
        await cluster.Any.Client.PutAsync("goes", "on");

        string chosen = string.Join(' ', cluster.Engines[1]!.StateMachine<Notes>().Local.State.Lines);
        await cluster.Any.AdoptStateAsync("notes", 2);
        await ProposeAsync(cluster.Any, "later");
        await EngineCluster.UntilAsync(() => cluster.Running.All(engine => engine.Metrics.HaltedStateMachines == 0));
        foreach (EmbeddedEngine engine in cluster.Running) Assert.Equal($"{chosen} later".Trim(), await ReadAsync(engine));
    }

    [Fact]
    public async Task An_operator_who_adopts_the_state_of_a_dead_node_is_prompted_to_choose_another()
    {
        await using EngineCluster cluster = await StartAsync(3);
        await ProposeAsync(cluster.Any, "random reply");
        await EngineCluster.UntilAsync(() => cluster.Running.All(engine => engine.Metrics.HaltedStateMachines == 1));
        EmbeddedEngine leader = await cluster.LeaderAsync();
        uint dead = (leader.NodeId % 3) + 1;
        await cluster.StopNodeAsync((int)dead);
        await leader.AdoptStateAsync("notes", dead);

        StateMachineStatus? notes = null;
        await EngineCluster.UntilAsync(async () =>
            (notes = (await leader.GetStateMachinesAsync()).Single(machine => machine.Name == "notes")).Members.Count(
                member => member.HaltedAt is not null) == 2);
        Assert.Contains($"dengine machine adopt notes {leader.NodeId}", notes!.Problem, StringComparison.Ordinal);
        await leader.AdoptStateAsync("notes", leader.NodeId);
        await EngineCluster.UntilAsync(() => cluster.Running.All(engine => engine.Metrics.HaltedStateMachines == 0));
        await ProposeAsync(leader, "later");
        foreach (EmbeddedEngine engine in cluster.Running) Assert.Equal("later", await ReadAsync(engine));
    }

    [Fact]
    public async Task A_state_that_cannot_be_saved_halts_its_machine_and_the_log_stays_short()
    {
        await using EngineCluster cluster = await StartAsync(1, snapshotEntries: 20);
        await ProposeAsync(cluster.Any, "first");
        await ProposeAsync(cluster.Any, "unsaveable");
        for (int i = 0; i < 60; i++) await cluster.Any.Client.PutAsync("key", $"{i}");
        await EngineCluster.UntilAsync(() => cluster.Any.Metrics.FirstIndex > 40);
        Assert.Contains("Extra", (await cluster.Any.GetStateMachinesAsync()).Single(machine => machine.Name == "notes").Problem, StringComparison.Ordinal);

        // The backup contains the halted state machine's commands, so code that can save the state loses nothing.
        using var backup = new MemoryStream();
        await cluster.Any.WriteSnapshotAsync(backup);
        await using var next = new EngineCluster(1) { StateMachines = { ["notes"] = () => new Notes { IsFixed = true } } };
        await EmbeddedEngine.RestoreSnapshotAsync(new MemoryStream(backup.ToArray()), next.OptionsOf(1).Cluster.DbRootDir, 1);
        Assert.Equal("first unsaveable", await ReadAsync(await next.StartNodeAsync(1)));
    }

    [Theory]
    [InlineData("poison")]
    [InlineData("unsaveable")]
    public async Task The_directory_of_a_node_whose_machine_has_failed_can_be_saved(string command)
    {
        await using EngineCluster cluster = await StartAsync(1);
        await ProposeAsync(cluster.Any, "first");
        _ = await Record.ExceptionAsync(() => ProposeAsync(cluster.Any, command));
        await cluster.StopNodeAsync(1);
        using var backup = new MemoryStream();
        await EmbeddedEngine.SaveDirectoryAsync(cluster.DirectoryOf(1), backup, new EngineServices { StateMachines = cluster.StateMachines });

        await using var next = new EngineCluster(1) { StateMachines = { ["notes"] = () => new Notes { IsFixed = true } } };
        await EmbeddedEngine.RestoreSnapshotAsync(new MemoryStream(backup.ToArray()), next.OptionsOf(1).Cluster.DbRootDir, 1);
        Assert.Equal($"first {command}", await ReadAsync(await next.StartNodeAsync(1)));
    }

    [Fact]
    public async Task Proposals_are_rejected_once_a_halted_member_retains_too_many_commands()
    {
        await using var cluster = new EngineCluster(3, options => options.Snapshot.MaxLogBytesBeforeSnapshot = 1 << 20)
        {
            StateMachines = { ["notes"] = () => new Notes() },
        };
        for (int node = 1; node <= 3; node++) await cluster.StartNodeAsync(node);
        await ProposeAsync(cluster.Any, "first");
        await cluster.StopNodeAsync(3);
        cluster.StateMachines.Clear();
        await cluster.StartNodeAsync(3);
        await cluster.UntilLoggedAsync("this program does not have it");

        var full = await Assert.ThrowsAsync<StateMachineHaltedException>(async () =>
        {
            for (int i = 0; i < 2000; i++) await ProposeAsync(cluster.Any, new string('x', 16 << 10));
        });
        Assert.Contains("node 3", full.Message, StringComparison.Ordinal);
        await cluster.Engines[2]!.Client.PutAsync("goes", "on");
    }

    [Fact]
    public async Task The_proposer_receives_the_exception_that_a_command_threw()
    {
        await using EngineCluster cluster = await StartAsync(1);
        var failed = await Assert.ThrowsAsync<ApplyFailedException>(() => ProposeAsync(cluster.Any, "ordinary"));
        Assert.Equal(("InvalidOperationException", "insufficient funds"), (failed.ExceptionType, failed.ExceptionMessage));
        Assert.Equal("", await ReadAsync(cluster.Any));
    }

    private static async Task<EngineCluster> StartAsync(int nodes, int snapshotEntries = 100_000)
    {
        var cluster = new EngineCluster(
            nodes, options => (options.Snapshot.MaxLogEntriesBeforeSnapshot, options.Snapshot.RetainedLogEntries) = (snapshotEntries, 0))
        {
            StateMachines = { ["notes"] = () => new Notes(), ["jobs"] = () => new JobQueue() },
        };
        for (int node = 1; node <= nodes; node++) await cluster.StartNodeAsync(node);
        return cluster;
    }

    private static async Task<long> HaltedEverywhereAsync(EngineCluster cluster)
    {
        long?[] entries = [];
        await EngineCluster.UntilAsync(async () =>
        {
            entries = [.. (await cluster.Any.GetStateMachinesAsync()).Single(machine => machine.Name == "notes").Members.Select(member => member.HaltedAt)];
            return entries.All(entry => entry is not null);
        });
        return entries.Distinct().Single()!.Value;
    }

    private static async Task ProposeAsync(EmbeddedEngine engine, string command) => await engine.StateMachine<Notes>().ProposeAsync(command);

    private static async Task<string> ReadAsync(EmbeddedEngine engine) =>
        await engine.StateMachine<Notes>().ReadAsync(ReadConsistency.Linearizable, notes => string.Join(' ', notes.State.Lines));

    private record Mark;

    private sealed record UnlistedMark : Mark;

    private sealed record Page(ImmutableList<string> Lines, Mark? Extra = null);

    private sealed class Notes() : JsonStateMachine<Page, string, string>(new Page([]))
    {
        public bool IsFixed { get; init; }

        public string? FailsOn { get; set; }

        protected override (Page, string) Apply(Page page, string command, ApplyContext context) => command switch
        {
            _ when command == FailsOn || (command == "poison" && !IsFixed) => (page, "x".PadLeft(int.MaxValue)),
            "ordinary" => throw new InvalidOperationException("insufficient funds"),
            "random reply" => (page, Guid.NewGuid().ToString()),
            "random state" => (page with { Lines = page.Lines.Add(Guid.NewGuid().ToString()) }, "ok"),
            "unsaveable" when !IsFixed => (new Page(page.Lines.Add(command), new UnlistedMark()), "ok"),
            { Length: > 100 } => (page, "ignored"),
            _ => (page with { Lines = page.Lines.Add(command) }, "ok"),
        };
    }
}
