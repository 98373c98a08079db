using DEngine.Engine;
using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Machines.Custom;

/// <summary>A mistake in a custom state machine never loses data silently and never stops a node.</summary>
public sealed class StateMachineMistakeTests
{
    [Fact]
    public async Task A_last_piece_is_kept_when_WriteNext_writes_it_and_returns_false()
    {
        await using EngineCluster cluster = await LedgerCluster.StartAsync(1, () => new Ledger { ReturnsWhetherMoreFollows = true });
        await cluster.Any.AddAsync(5);
        await cluster.Any.SaveAsync();
        Assert.Equal(5, await (await cluster.RestartAsync(1)).CountAsync());
    }

    [Fact]
    public async Task A_piece_too_large_for_a_snapshot_halts_only_its_state_machine_and_fixed_code_recovers_every_record()
    {
        await using EngineCluster cluster = await LedgerCluster.StartAsync(1, () => new Ledger { WritesOnePiece = true, Version = 0 });
        await cluster.Any.AddAsync(1, 17 << 20);
        await cluster.Any.SaveAsync();
        await cluster.UntilLoggedAsync("has written 17 MiB in one call of WriteNext");
        await cluster.Any.AddAsync(1, 48 << 20);
        await cluster.Any.SaveAsync();
        Assert.Contains("limit of 64 MiB", (await Assert.ThrowsAsync<StateMachineHaltedException>(cluster.Any.CountAsync)).Message, StringComparison.Ordinal);

        cluster.StateMachines["ledger"] = () => new Ledger { Version = 0 };
        Assert.Equal(2, await (await cluster.RestartAsync(1)).CountAsync());
    }

    [Fact]
    public async Task An_initial_state_that_is_too_large_to_keep_is_never_replaced_by_an_empty_one()
    {
        await using EngineCluster cluster = await LedgerCluster.StartAsync(1, () => new Ledger(initialRecords: 20), snapshotEntries: 50);
        await cluster.Any.AddAsync(1);
        cluster.Any.StateMachine<Ledger>().Local.OnCall = _ => throw new IOException("full");
        await Assert.ThrowsAsync<UnknownOutcomeException>(() => cluster.Any.AddAsync(1));
        await cluster.Any.SaveAsync();
        Assert.Equal(22, await (await cluster.RestartAsync(1)).CountAsync());
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(1, false)]
    public async Task Startup_warns_about_a_state_machine_whose_replicas_are_not_compared(int version, bool warns)
    {
        await using EngineCluster cluster = await LedgerCluster.StartAsync(1, () => new Ledger { Version = version });
        await cluster.Any.AddAsync(1);
        await cluster.StopNodeAsync(1);
        Assert.Equal(warns, cluster.Loggers.LinesOf(EngineLog.EngineCategory).Any(line => line.Contains("ledger are not compared", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_large_state_survives_snapshots_during_a_halt_and_is_recovered_from_a_peer_leaving_no_temporary_files()
    {
        await using EngineCluster cluster = await LedgerCluster.StartAsync(3, () => new Ledger());
        await cluster.Any.AddAsync(30, 300_000);
        int node = ((int)(await cluster.LeaderAsync()).NodeId % 3) + 1;
        EmbeddedEngine unlucky = cluster.Engines[node - 1]!;
        await unlucky.SaveAsync();
        unlucky.StateMachine<Ledger>().Local.OnCall = _ => throw new IOException("The scratch disk is full.");
        await cluster.Any.AddAsync(1);
        await cluster.UntilLoggedAsync("could not build the state");
        for (int i = 0; i < 3; i++) await unlucky.SaveAsync();
        await unlucky.WriteSnapshotAsync(Stream.Null);

        unlucky.StateMachine<Ledger>().Local.OnCall = _ => { };
        await cluster.UntilLoggedAsync($"runs again on node {node}");
        Assert.Equal(31, await unlucky.CountAsync());
        await EngineCluster.UntilAsync(() => Directory.GetFiles(cluster.DirectoryOf(node), "*image*").Length == 0);
    }

    [Fact]
    public async Task A_single_node_keeps_a_large_halted_state_across_snapshots_even_if_one_is_corrupted()
    {
        await using EngineCluster cluster = await LedgerCluster.StartAsync(1, () => new Ledger());
        await cluster.Any.AddAsync(30, 300_000);
        await cluster.Any.SaveAsync();
        cluster.Any.StateMachine<Ledger>().Local.OnCall = member => _ = member != nameof(Ledger.Apply)
            ? member
            : throw new IOException("The scratch disk is full.");
        await Assert.ThrowsAsync<UnknownOutcomeException>(() => cluster.Any.AddAsync(1));
        for (int i = 0; i < 2; i++) await cluster.Any.SaveAsync();

        // The node looks for the state in the older snapshot first. A save that is still running may delete that file.
        await EngineCluster.UntilAsync(() => Record.Exception(() =>
        {
            using var older = new FileStream(Directory.GetFiles(cluster.DirectoryOf(1), "*.snap").Order().SkipLast(1).First(),
                FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
            older.Position = older.Length / 2;
            older.Write(new byte[1_000_000]);
        }) is null);
        for (int i = 0; i < 2; i++) await cluster.Any.SaveAsync();
        Assert.Equal(31, await (await cluster.RestartAsync(1)).CountAsync());
    }
}
