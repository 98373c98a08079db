using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Named;
using DEngine.Hosting.Tests.Engine;
using DEngine.Protocol.Identity;

namespace DEngine.Hosting.Tests.Services;

/// <summary>Code that changes between two startups, or by hot reload, never changes or drops data silently.</summary>
public sealed class ChangedCodeTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_release_that_adds_a_member_and_changes_an_old_rule_halts_and_a_rollback_restores_the_data(int version)
    {
        await using EngineCluster cluster = await StartWithBalanceAsync();

        await RestartAsync(cluster, () => new Bank<Counted>(new(0), (state, amount) => new(state.Balance + amount - 1), state => state.Balance, version));
        await cluster.UntilLoggedAsync("no longer give the same results");
        await Assert.ThrowsAsync<StateMachineHaltedException>(() => BalanceAsync(cluster));

        await RestartAsync(cluster, FirstRelease);
        await UntilBalanceAsync(cluster, 100);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_release_that_stores_a_new_member_runs_unless_it_changes_an_old_rule(int fee)
    {
        await using EngineCluster cluster = await StartWithBalanceAsync();

        await RestartAsync(cluster,
            () => new Bank<Counted>(new(0), (state, amount) => new(state.Balance + amount - fee, state.Deposits + 1), state => state.Balance));

        if (fee == 0) Assert.Equal(100, await BalanceAsync(cluster));
        else await Assert.ThrowsAsync<StateMachineHaltedException>(() => BalanceAsync(cluster));
    }

    [Fact]
    public async Task Before_the_cluster_is_upgraded_a_release_whose_replay_cannot_be_checked_runs_and_logs_a_warning()
    {
        await using EngineCluster cluster = await StartWithBalanceAsync(FeatureLevel.Sixth);

        await RestartAsync(cluster,
            () => new Bank<Counted>(new(0), (state, amount) => new(state.Balance + amount, state.Deposits + 1), state => state.Balance));

        await cluster.UntilLoggedAsync("has applied entries of the state machine \"bank\" unchecked");
        Assert.Equal(100, await BalanceAsync(cluster));
    }

    [Fact]
    public async Task A_rollback_after_the_warning_restores_the_data()
    {
        await using EngineCluster cluster = await StartWithBalanceAsync(FeatureLevel.Sixth);
        await RunUncheckedReleaseAsync(cluster);

        await RestartAsync(cluster, FirstRelease);

        await UntilBalanceAsync(cluster, 100);
    }

    [Fact]
    public async Task A_changed_default_halts_while_the_snapshot_of_an_unchecked_release_is_postponed()
    {
        await using EngineCluster cluster = await StartWithBalanceAsync(FeatureLevel.Sixth);
        await RunUncheckedReleaseAsync(cluster);

        await RestartAsync(cluster, () => new Bank<CountedFromOne>(new(0), (state, amount) => new(state.Balance + amount), state => state.Balance));

        await cluster.UntilLoggedAsync("state.Deposits has the default 1 in this program, and was stored with the default 0");
        await Assert.ThrowsAsync<StateMachineHaltedException>(() => BalanceAsync(cluster));
    }

    [Theory]
    [InlineData(typeof(Account))]
    [InlineData(typeof(Deposit))]
    public async Task After_hot_reload_has_changed_a_type_the_service_asks_for_a_restart_and_keeps_its_data(Type changed)
    {
        Bank<Account>? bank = null;
        await using var cluster = new EngineCluster(1) { StateMachines = { ["bank"] = () => bank = FirstRelease() } };
        IServiceClient client = (await cluster.StartNodeAsync(1)).Service("bank");
        await client.SendAsync(new Deposit(100));

        ((IDescribedStateMachine)bank!).Types.OnChanged(changed);

        await cluster.UntilLoggedAsync($"hot reload has changed the members of {changed.Name}");
        DEngineException rejected = await Assert.ThrowsAnyAsync<DEngineException>(async () => await client.SendAsync(new Deposit(1)));
        Assert.Contains("restart the application", rejected.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<StateMachineHaltedException>(() => BalanceAsync(cluster));
        await RestartAsync(cluster, FirstRelease);
        await UntilBalanceAsync(cluster, 100);
    }

    private static Bank<Account> FirstRelease() => new(new(0), (state, amount) => new(state.Balance + amount), state => state.Balance);

    /// <summary>Starts one node and deposits 100. Returns when the log has a hash of the state.</summary>
    private static async Task<EngineCluster> StartWithBalanceAsync(FeatureLevel? level = null)
    {
        var cluster = new EngineCluster(1) { StateMachines = { ["bank"] = FirstRelease }, KnownLevel = level ?? FeatureLevel.Newest };

        // Without a snapshot at the stop, the next release replays the log, as it does after a crash or in a larger cluster.
        EmbeddedEngine engine = await cluster.StartNodeAsync(1, options => options.Snapshot.Enable = false);
        await engine.Service("bank").SendAsync(new Deposit(100));
        await EngineCluster.UntilAsync(async () => (await engine.GetStateMachinesAsync()).Single().ComparedIndex > 0);
        return cluster;
    }

    /// <summary>Starts a release that charges a fee for old deposits. Returns when the log has its defaults and a hash of its state.</summary>
    private static async Task RunUncheckedReleaseAsync(EngineCluster cluster)
    {
        long compared = await ComparedIndexAsync();
        await RestartAsync(cluster,
            () => new Bank<Counted>(new(0), (state, amount) => new(state.Balance + amount - 1, state.Deposits + 1), state => state.Balance));
        await cluster.UntilLoggedAsync("has applied entries of the state machine \"bank\" unchecked");
        await EngineCluster.UntilAsync(async () => await ComparedIndexAsync() > compared);
        Assert.Equal(99, await BalanceAsync(cluster));

        async Task<long> ComparedIndexAsync() => (await cluster.Any.GetStateMachinesAsync()).Single().ComparedIndex;
    }

    private static async Task RestartAsync(EngineCluster cluster, Func<IStateMachine> release)
    {
        await cluster.StopNodeAsync(1);
        cluster.StateMachines["bank"] = release;
        await cluster.StartNodeAsync(1);
    }

    private static async Task<int> BalanceAsync(EngineCluster cluster) => await cluster.Any.Service("bank").QueryAsync(new Balance());

    private static async Task UntilBalanceAsync(EngineCluster cluster, int expected)
    {
        await EngineCluster.UntilAsync(async () => await Record.ExceptionAsync(() => BalanceAsync(cluster)) is null);
        Assert.Equal(expected, await BalanceAsync(cluster));
    }

    private sealed record Deposit(int Amount) : ICommand<bool>;

    private sealed record Balance : IQuery<int>;

    private sealed record Account(int Balance);

    private sealed record Counted(int Balance, int Deposits = 0);

    private sealed record CountedFromOne(int Balance, int Deposits = 1);

    private sealed class Bank<TState> : ReplicatedService<TState>
    {
        public Bank(TState initial, Func<TState, int, TState> deposit, Func<TState, int> balance, int version = 1)
            : base(initial, version)
        {
            AddCommand<Deposit, bool>((state, command, _) => (deposit(state, command.Amount), true));
            AddQuery<Balance, int>((state, _) => balance(state));
        }
    }
}
