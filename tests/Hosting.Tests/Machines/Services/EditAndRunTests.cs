using DEngine.Configuration;
using DEngine.Core.StateMachine;
using DEngine.Engine;
using DEngine.Hosting.Tests.Archive;
using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Services;

/// <summary>On a cluster of one member without continuous backup, a developer can edit a service between two runs and keep its data.</summary>
public sealed class EditAndRunTests
{
    [Fact]
    public async Task A_changed_handler_keeps_the_data_and_applies_to_new_commands()
    {
        await using var cluster = new EngineCluster(1);
        await RunFirstAsync(cluster);

        IServiceClient bank = await RestartAsync(cluster, () => new Bank(fee: 1));

        Assert.Equal(100 + 9, await bank.SendAsync(new Deposit(10)));
    }

    [Fact]
    public async Task A_new_command_is_accepted_and_logged_and_a_second_member_can_join_with_the_edited_code()
    {
        await using var cluster = new EngineCluster(2, options =>
        {
            EngineCluster.Quick(options);
            if (options.Cluster.NodeId == 1) options.Cluster.InitialCluster = [options.Cluster.InitialCluster[0]];
            else options.Cluster.InitialCluster[1].Role = MemberRole.Learner;
        });
        await RunFirstAsync(cluster);

        IServiceClient bank = await RestartAsync(cluster, () => new Bank(fee: 1, canWithdraw: true));
        Assert.Equal(70, await bank.SendAsync(new Withdraw(30)));
        await cluster.UntilLoggedAsync("without a new version: command=Withdraw");

        EmbeddedEngine second = await cluster.StartNodeAsync(2);
        await second.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        Assert.Equal(40, await second.Service("bank").SendAsync(new Withdraw(30)));
        Assert.DoesNotContain(cluster.Loggers.LinesOf(EngineLog.EngineCategory), line => line.Contains("has halted", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_release_with_a_new_version_can_be_stopped_and_rolled_back()
    {
        await using var cluster = new EngineCluster(1);
        await RunFirstAsync(cluster);

        // This release stores its new member before the version is raised, so the old code could not read its snapshot.
        IServiceClient bank = await RestartAsync(cluster, () => new BankWithTips(version: 2, extraTip: 1));
        Assert.Equal(110, await bank.SendAsync(new DepositWithTip(10)));

        bank = await RestartAsync(cluster, () => new Bank());
        Assert.Equal(110, await bank.SendAsync(new Deposit(0)));
    }

    [Fact]
    public async Task A_version_that_is_not_raised_yet_does_not_keep_another_service_from_being_edited_and_can_be_rolled_back()
    {
        await using var cluster = new EngineCluster(1) { StateMachines = { ["tips"] = () => new Bank() } };
        await RunFirstAsync(cluster);
        await cluster.Any.Service("tips").SendAsync(new Deposit(1));
        cluster.StateMachines["tips"] = () => new BankWithTips(version: 2, extraTip: 1);
        IServiceClient bank = await RestartAsync(cluster, () => new Bank());
        await cluster.Any.Service("tips").SendAsync(new DepositWithTip(2));
        Assert.Equal(110, await bank.SendAsync(new Deposit(10)));

        bank = await RestartAsync(cluster, () => new Bank(fee: 1));
        Assert.Equal(119, await bank.SendAsync(new Deposit(10)));

        cluster.StateMachines["tips"] = () => new Bank();
        await RestartAsync(cluster, () => new Bank(fee: 1));
        Assert.Equal(3, await cluster.Any.Service("tips").SendAsync(new Deposit(0)));
    }

    [Fact]
    public async Task A_graceful_restart_with_continuous_backup_keeps_a_command_of_the_last_moment()
    {
        using var archive = new TestArchiveDirectory();
        await using var cluster = new EngineCluster(1, archive.Configure);
        await RunFirstAsync(cluster);
        await cluster.Any.Service("bank").SendAsync(new Deposit(10));

        IServiceClient bank = await RestartAsync(cluster, () => new BankWithTips());

        Assert.Equal(110, await bank.SendAsync(new Deposit(0)));
        Assert.DoesNotContain(cluster.Loggers.LinesOf(EngineLog.EngineCategory), line => line.Contains("has halted", StringComparison.Ordinal));
    }

    [Fact]
    public async Task New_optional_members_of_the_state_and_of_a_command_are_accepted_and_logged()
    {
        await using var cluster = new EngineCluster(1);
        await RunFirstAsync(cluster);

        IServiceClient bank = await RestartAsync(cluster, () => new BankWithTips());
        Assert.Equal(115, await bank.SendAsync(new DepositWithTip(10, Tip: 5)));
        await cluster.UntilLoggedAsync("without a new version: Deposit.Tip, state.Tips");

        bank = await RestartAsync(cluster, () => new BankWithTips());
        Assert.Equal(115, await bank.SendAsync(new DepositWithTip(0)));
    }

    [Fact]
    public async Task A_renamed_member_halts_and_the_old_code_finds_its_data()
    {
        await using var cluster = new EngineCluster(1);
        await RunFirstAsync(cluster);

        IServiceClient bank = await RestartAsync(cluster, () => new RenamedBank());
        await AssertHaltNamesDirectoryAsync(cluster, bank);

        bank = await RestartAsync(cluster, () => new Bank());
        Assert.Equal(100, await bank.SendAsync(new Deposit(0)));
    }

    [Fact]
    public async Task An_edit_after_a_stop_without_a_snapshot_halts_and_the_advice_in_the_error_works()
    {
        await using var cluster = new EngineCluster(1);
        await RunFirstAsync(cluster, options => options.Snapshot.Enable = false);

        IServiceClient bank = await RestartAsync(cluster, () => new Bank(fee: 1));
        string message = await AssertHaltNamesDirectoryAsync(cluster, bank);
        Assert.Contains("its code has changed", message, StringComparison.Ordinal);

        bank = await RestartAsync(cluster, () => new Bank());
        Assert.Equal(100, await bank.SendAsync(new Deposit(0)));
        bank = await RestartAsync(cluster, () => new Bank(fee: 1));
        Assert.Equal(109, await bank.SendAsync(new Deposit(10)));
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(3, false)]
    public async Task A_cluster_with_several_members_or_continuous_backup_rejects_a_new_command_without_a_new_version(int members, bool hasBackup)
    {
        using var archive = new TestArchiveDirectory();
        await using var cluster = new EngineCluster(members, hasBackup ? archive.Configure : null) { StateMachines = { ["bank"] = () => new Bank() } };
        for (int node = 1; node <= members; node++) await cluster.StartNodeAsync(node);
        await cluster.Any.Service("bank").SendAsync(new Deposit(100));

        cluster.StateMachines["bank"] = () => new Bank(canWithdraw: true);
        for (int node = 1; node <= members; node++)
        {
            await cluster.StopNodeAsync(node);
            await (await cluster.StartNodeAsync(node)).WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        }

        await Assert.ThrowsAsync<InvalidRequestException>(async () => await cluster.Any.Service("bank").SendAsync(new Withdraw(30)));
        Assert.Equal(100, await cluster.Any.Service("bank").SendAsync(new Deposit(0)));
    }

    /// <summary>Deposits 100, and returns when the log has a hash of the result, so that a replay with other code would halt.</summary>
    private static async Task RunFirstAsync(EngineCluster cluster, Action<DEngineOptions>? change = null)
    {
        cluster.StateMachines["bank"] = () => new Bank();
        EmbeddedEngine engine = await cluster.StartNodeAsync(1, change);
        await engine.Service("bank").SendAsync(new Deposit(100));
        await EngineCluster.UntilAsync(async () => (await engine.GetStateMachinesAsync()).Any(machine => machine.ComparedIndex > 0));
    }

    private static async Task<IServiceClient> RestartAsync(EngineCluster cluster, Func<IStateMachine> code)
    {
        await cluster.StopNodeAsync(1);
        cluster.StateMachines["bank"] = code;
        return (await cluster.StartNodeAsync(1)).Service("bank");
    }

    private static async Task<string> AssertHaltNamesDirectoryAsync(EngineCluster cluster, IServiceClient bank)
    {
        string advice = $"delete the data directory {cluster.DirectoryOf(1)}";
        await cluster.UntilLoggedAsync(advice);
        StateMachineHaltedException halted = await Assert.ThrowsAsync<StateMachineHaltedException>(async () => await bank.SendAsync(new Deposit(1)));
        Assert.Contains(advice, halted.Message, StringComparison.Ordinal);
        return halted.Message;
    }

    private sealed record Deposit(int Amount) : ICommand<int>;

    [MessageName(nameof(Deposit))]
    private sealed record DepositWithTip(int Amount, int Tip = 0) : ICommand<int>;

    private sealed record Withdraw(int Amount) : ICommand<int>;

    private sealed record Account(int Balance);

    private sealed record AccountWithTips(int Balance, int Tips = 0);

    private sealed record RenamedAccount(int Total = 0);

    private sealed class Bank : ReplicatedService<Account>
    {
        public Bank(int fee = 0, bool canWithdraw = false)
            : base(new Account(0))
        {
            AddCommand<Deposit, int>((account, deposit, _) => Set(account.Balance + deposit.Amount - fee));
            if (canWithdraw) AddCommand<Withdraw, int>((account, withdraw, _) => Set(account.Balance - withdraw.Amount));
        }

        private static (Account, int) Set(int balance) => (new Account(balance), balance);
    }

    private sealed class BankWithTips : ReplicatedService<AccountWithTips>
    {
        public BankWithTips(int version = 1, int extraTip = 0)
            : base(new AccountWithTips(0), version) => AddCommand<DepositWithTip, int>((account, deposit, _) =>
            {
                var next = new AccountWithTips(account.Balance + deposit.Amount, account.Tips + deposit.Tip + extraTip);
                return (next, next.Balance + next.Tips - extraTip);
            });
    }

    private sealed class RenamedBank : ReplicatedService<RenamedAccount>
    {
        public RenamedBank()
            : base(new RenamedAccount()) => AddCommand<Deposit, int>((account, deposit, _) => (new(account.Total + deposit.Amount), account.Total));
    }
}
