namespace DEngine.Sqlite.Tests;

/// <summary>A typed command runs the application's code, so another build must not change its effect (U18). Each class of ledger is a build.</summary>
public sealed class ChangedBuildTests : IDisposable
{
    private static readonly uint[] Nodes = [1, 2, 3];

    private readonly RecordingLoggers _log = new();

    public void Dispose() => _log.Dispose();

    [Fact]
    public async Task A_rolling_update_during_commands_with_unchanged_handlers_halts_no_node()
    {
        await using EmbeddedTestCluster cluster = await StartAsync();
        int balance = 100;
        foreach (uint node in Nodes)
        {
            await cluster.StopNodeAsync(node);
            Assert.Equal(balance += 100, await DepositAsync(cluster[(node % 3) + 1], id: balance));
            await cluster.StartNodeAsync(node, ServicesOf<Recompiled>());
            await AssertBalanceAsync(cluster[node], balance);
            Assert.Equal(balance += 100, await DepositAsync(cluster[node], id: balance));
        }

        foreach (uint node in Nodes) await AssertBalanceAsync(cluster[node], balance);
        Assert.DoesNotContain(_log.LinesOf("DEngine.Engine"), static line => line.Contains("has halted"));
    }

    [Fact]
    public async Task A_node_that_returns_with_a_changed_handler_does_not_serve_the_commands_that_it_has_missed_until_it_is_rolled_back()
    {
        await using EmbeddedTestCluster cluster = await StartAsync();
        await cluster.StopNodeAsync(3);
        await DepositAsync(cluster[1], id: 2);

        await cluster.StartNodeAsync(3, ServicesOf<Charging>());
        await WaitForHaltAsync(3);
        await Assert.ThrowsAnyAsync<DEngineException>(() => BalanceOfAsync(cluster[3]));

        await cluster.StartNodeAsync(3, ServicesOf<Ledger>());
        foreach (uint node in Nodes) await AssertBalanceAsync(cluster[node], 200);
    }

    [Fact]
    public async Task Two_builds_with_the_same_changed_handler_do_not_overrule_the_leader()
    {
        await using EmbeddedTestCluster cluster = await StartAsync();
        uint leader = (await cluster.WaitForLeaderAsync()).NodeId;
        uint[] followers = Array.FindAll(Nodes, node => node != leader);
        foreach ((uint node, EngineServices services) in followers.Zip([ServicesOf<Charging>(), ServicesOf<ChargingRecompiled>()]))
        {
            await cluster.StartNodeAsync(node, services);
            await AssertBalanceAsync(cluster[node], 100);
        }

        Assert.Equal(200, await DepositAsync(cluster[leader], id: 2));

        foreach (uint node in followers) await WaitForHaltAsync(node);
        await AssertBalanceAsync(cluster[leader], 200);
        foreach (uint node in followers) await cluster.StartNodeAsync(node, ServicesOf<Ledger>());
        foreach (uint node in Nodes) await AssertBalanceAsync(cluster[node], 200);
    }

    /// <returns>The balance in the reply.</returns>
    private static async Task<long> DepositAsync(EmbeddedEngine engine, int id)
    {
        long balance = 0;
        Exception? failure = null;
        await Waiting.UntilAsync(
            async () => (failure = await Record.ExceptionAsync(async () => balance = await engine.StateMachine<Ledger>().SendAsync(new Deposit(id)))) is null,
            () => $"{failure}");
        return balance;
    }

    private static async Task<string> BalanceOfAsync(EmbeddedEngine engine) =>
        await engine.StateMachine<Ledger>().QueryAsync(static db => AnySql.Read(db, "SELECT sum(amount) FROM postings"));

    /// <summary>Waits until a node responds. No response may differ.</summary>
    private static async Task AssertBalanceAsync(EmbeddedEngine engine, int expected)
    {
        string? balance = null;
        Exception? failure = null;
        await Waiting.UntilAsync(
            async () => (failure = await Record.ExceptionAsync(async () => balance = await BalanceOfAsync(engine))) is null, () => $"{failure}");
        Assert.Equal($"{expected}", balance);
    }

    private Task WaitForHaltAsync(uint node) => Waiting.UntilAsync(() => _log.LinesOf("DEngine.Engine").Any(line => line.Contains($"halted on node {node}")));

    private EngineServices ServicesOf<TLedger>()
        where TLedger : Ledger, new() => AnySql.Services(static () => new TLedger()) with { LoggerFactory = _log };

    private async Task<EmbeddedTestCluster> StartAsync()
    {
        EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(3, ServicesOf<Ledger>());
        await DepositAsync(cluster[1], id: 1);
        foreach (uint node in Nodes) await AssertBalanceAsync(cluster[node], 100);
        return cluster;
    }

    private sealed record Deposit(int Id) : ICommand<long>;

    private class Ledger : ReplicatedDatabase
    {
        public Ledger()
        {
            AddMigration(1, "CREATE TABLE postings (id INTEGER PRIMARY KEY, amount)");
            AddCommand<Deposit, long>((db, deposit, _) => db.Query(
                $"INSERT OR IGNORE INTO postings VALUES ({deposit.Id}, {100 - Fee}); SELECT sum(amount) FROM postings", static row => row.GetInt64(0))[0]);
        }

        protected virtual int Fee => 0;
    }

    private sealed class Recompiled : Ledger;

    private class Charging : Ledger
    {
        protected override int Fee => 10;
    }

    private sealed class ChargingRecompiled : Charging;
}
