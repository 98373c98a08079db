using DEngine.Engine;
using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Machines.Custom;

/// <summary>A stop or a cancellation returns even if a state machine blocks, and names the blocked call.</summary>
public sealed class BlockedCallTests
{
    private readonly TaskCompletionSource _reached = new(TaskCreationOptions.RunContinuationsAsynchronously), _released = new();

    [Theory]
    [InlineData("The constructor")]
    [InlineData("Read")]
    [InlineData("Apply")]
    public async Task A_cancelled_startup_names_the_blocked_call_and_releases_the_directory_when_the_call_returns(string member)
    {
        await using EngineCluster cluster = await LedgerCluster.StartAsync(1, () => new Ledger(), snapshotEntries: 40);
        await cluster.Any.AddAsync(1);
        await cluster.Any.SaveAsync();
        await cluster.StopNodeAsync(1);

        // The second command must stay outside the snapshot, so that the next startup calls Apply.
        await cluster.StartNodeAsync(1, options => options.Snapshot.Enable = false);
        await cluster.Any.AddAsync(1);
        await cluster.StopNodeAsync(1);

        using var giveUp = new CancellationTokenSource();
        var services = new EngineServices { MachineRun = cluster.MachineRun, StateMachines = { ["ledger"] = Create } };
        Task starting = EmbeddedEngine.StartAsync(cluster.OptionsOf(1), services, giveUp.Token);
        await _reached.Task.WaitAsync(EngineCluster.WaitLimit);
        await giveUp.CancelAsync();
        await AssertNamedAsync(starting, member);

        await EngineCluster.UntilAsync(async () => await Record.ExceptionAsync(() => cluster.StartNodeAsync(1)) is null);
        Assert.Equal(2, await cluster.Any.CountAsync());

        Ledger Create()
        {
            Block(member)("The constructor");
            return new Ledger { OnCall = Block(member) };
        }
    }

    [Fact]
    public async Task A_cancelled_backup_names_the_call()
    {
        // Without a version no comparison reads the state, so the backup is the only reader.
        await using EngineCluster cluster = await LedgerCluster.StartAsync(1, () => new Ledger { Version = 0 }, snapshotEntries: 100_000);
        await cluster.Any.AddAsync(1);
        cluster.Any.StateMachine<Ledger>().Local.OnCall = Block("WriteNext");
        using var giveUp = new CancellationTokenSource();
        Task backup = cluster.Any.WriteSnapshotAsync(Stream.Null, cancellationToken: giveUp.Token);
        await cluster.UntilLoggedAsync("WriteNext of the state machine \"ledger\" has not returned for");
        await giveUp.CancelAsync();
        await AssertNamedAsync(backup, "WriteNext");
    }

    [Theory]
    [InlineData("Apply")]
    [InlineData("WriteNext")]
    public async Task A_stop_blames_the_call_and_not_the_disk_and_releases_the_caller(string member)
    {
        await using var cluster = new EngineCluster(1);
        var services = new EngineServices { LoggerFactory = cluster.Loggers, StateMachines = { ["ledger"] = () => new Ledger { OnCall = Block(member) } } };
        EmbeddedEngine engine = await EmbeddedEngine.StartAsync(cluster.OptionsOf(1), services);
        await engine.WaitReadyAsync();
        Task adding = engine.AddAsync(1);
        await _reached.Task.WaitAsync(EngineCluster.WaitLimit);
        await engine.StopAsync().WaitAsync(EngineCluster.WaitLimit);
        string[] lines = [.. cluster.Loggers.LinesOf(EngineLog.EngineCategory)];
        Exception? outcome = await Record.ExceptionAsync(() => adding.WaitAsync(EngineCluster.WaitLimit));
        _released.SetResult();
        Assert.True(member == "Apply" ? outcome is UnknownOutcomeException : outcome is not TimeoutException, $"{outcome}");
        Assert.Contains(lines, line => line.Contains($"{member} of the state machine \"ledger\"", StringComparison.Ordinal)
            && line.Contains("stopping without waiting for it", StringComparison.Ordinal));
        Assert.DoesNotContain(lines, line => line.Contains("The disk is not responding", StringComparison.Ordinal));
        await EngineCluster.UntilAsync(async () => await Record.ExceptionAsync(() => cluster.StartNodeAsync(1)) is null);
    }

    private Action<string> Block(string member) => called =>
    {
        if (called != member) return;
        _reached.TrySetResult();
        _released.Task.Wait(2 * EngineCluster.WaitLimit);
    };

    private async Task AssertNamedAsync(Task cancelled, string member)
    {
        OperationCanceledException left = await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled.WaitAsync(EngineCluster.WaitLimit));
        _released.SetResult();
        Assert.Contains($"{member} of the state machine \"ledger\"", left.Message, StringComparison.Ordinal);
    }
}
