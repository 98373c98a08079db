using DEngine.Configuration;
using DEngine.Core.StateMachine;
using DEngine.Hosting.Tests.Engine;
using DEngine.Protocol.Messages;
using Jobs;

namespace DEngine.Hosting.Tests.Machines;

public sealed class ReplicatedTests
{
    [Fact]
    public async Task Commands_are_applied_once_across_transfers_and_reach_a_late_node_by_a_snapshot()
    {
        await using var cluster = new EngineCluster(3, options => (options.Snapshot.MaxLogEntriesBeforeSnapshot, options.Snapshot.RetainedLogEntries) = (20, 0))
        {
            StateMachines = { ["mail"] = () => new JobQueue(), ["print"] = () => new JobQueue() },
        };
        for (int node = 1; node <= 3; node++) await cluster.StartNodeAsync(node);
        await cluster.Any.Client.PutAsync("beside", "them");
        await cluster.StopNodeAsync(3);
        IReplicated<JobQueue> mail = cluster.Any.StateMachine<JobQueue>("mail");
        int count = 0;
        for (int round = 0; round < 3; round++)
        {
            Task transfer = cluster.Any.TransferLeadershipAsync();
            while (!transfer.IsCompleted || count < 50) Assert.Equal(++count, (await mail.ProposeAsync(new Enqueue("a")))!.Id);
            await transfer;
        }

        EmbeddedEngine late = await cluster.StartNodeAsync(3);
        Assert.Equal((count, 0), (await CountAsync(late, "mail"), await CountAsync(late, "print")));
        Assert.Equal("them", (await late.Client.GetAsync("beside"))?.ValueText);
        Assert.Throws<InvalidOperationException>(() => late.StateMachine<JobQueue>());
    }

    [Fact]
    public async Task A_leader_rejects_commands_for_a_state_machine_that_it_lacks()
    {
        await using var cluster = new EngineCluster(2);
        await cluster.StartNodeAsync(1);
        cluster.StateMachines["mail"] = () => new JobQueue();
        EmbeddedEngine newer = await cluster.StartNodeAsync(2);
        await newer.TransferLeadershipAsync(1);
        await cluster.LeaderAsync();
        await Assert.ThrowsAsync<InvalidRequestException>(async () => await newer.StateMachine<JobQueue>().ProposeAsync(new Enqueue("a")));
        await newer.Client.PutAsync("goes", "on");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_backup_restores_its_state_machines_into_a_new_cluster(bool isOfRunningNode)
    {
        await using var old = new EngineCluster(1, options => options.Storage.StateMachine = StateMachineKind.None);
        await using var next = new EngineCluster(1);
        old.StateMachines["mail"] = next.StateMachines["mail"] = () => new JobQueue();
        var services = new EngineServices { StateMachines = old.StateMachines };
        EmbeddedEngine engine = await old.StartNodeAsync(1);
        IAsyncEnumerable<StateMachineEvent> events = engine.StateMachine<JobQueue>().WatchAsync();
        await engine.StateMachine<JobQueue>().ProposeAsync(new Enqueue("a"));
        await Assert.ThrowsAsync<InvalidRequestException>(async () => await engine.Client.PutAsync("no", "store"));
        using var backup = new MemoryStream();
        if (isOfRunningNode) await engine.WriteSnapshotAsync(backup);
        await old.StopNodeAsync(1);
        Assert.Equal("job 1 is waiting", (await events.SingleAsync()).Text);
        if (!isOfRunningNode) Assert.Equal("", await EmbeddedEngine.SaveDirectoryAsync(old.DirectoryOf(1), backup, services));

        Task<long> RestoreAsync(byte[] bytes, EngineServices? with) =>
            EmbeddedEngine.RestoreSnapshotAsync(new MemoryStream(bytes), next.OptionsOf(1).Cluster.DbRootDir, 1, with);
        await Assert.ThrowsAsync<InvalidDataException>(() => RestoreAsync(backup.ToArray()[..^1], services));
        await RestoreAsync(backup.ToArray(), null);
        await Assert.ThrowsAsync<IOException>(() => RestoreAsync(backup.ToArray(), services));
        Assert.Equal(1, await CountAsync(await next.StartNodeAsync(1), "mail"));

        old.StateMachines.Clear();
        await old.StartNodeAsync(1);
        await old.UntilLoggedAsync("\"mail\" has halted on node 1: this program does not have it");
    }

    [Fact]
    public async Task A_string_that_is_cut_inside_an_emoji_survives_a_snapshot()
    {
        await using var cluster = new EngineCluster(1, options => options.Snapshot.MaxLogEntriesBeforeSnapshot = 5);
        cluster.StateMachines["cut"] = () => new FirstChar();
        IReplicated<FirstChar> machine = (await cluster.StartNodeAsync(1)).StateMachine<FirstChar>();
        for (int i = 0; i < 10; i++) await machine.ProposeAsync("😀");
        await EngineCluster.UntilAsync(() => cluster.Any.Metrics.SnapshotIndex > 5);
        await cluster.StopNodeAsync(1);
        Assert.Equal("😀"[..1], await (await cluster.StartNodeAsync(1)).StateMachine<FirstChar>().ReadAsync(null, local => local.State));

        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using HttpResponseMessage response = await http.GetAsync(new Uri($"http://{cluster.EndpointOf(1)}/cluster"));
        Assert.Contains("EmbeddedEngine", await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    private sealed class FirstChar() : JsonStateMachine<string, string, bool>("")
    {
        protected override (string, bool) Apply(string state, string command, ApplyContext context) => (command[..1], true);
    }

    private static ValueTask<int> CountAsync(EmbeddedEngine engine, string name) =>
        engine.StateMachine<JobQueue>(name).ReadAsync(ReadConsistency.Linearizable, queue => queue.State.Jobs.Count);
}
