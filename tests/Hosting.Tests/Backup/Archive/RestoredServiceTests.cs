using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Archive;

/// <summary>A service that is restored from an archive has the old cluster's state, or halts and names a remedy (B5).</summary>
public sealed class RestoredServiceTests : IDisposable
{
    private const string Name = "till";

    private readonly TestArchiveDirectory _place = new();

    public void Dispose() => _place.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Commands_of_an_old_version_are_replayed_by_later_code_only_if_a_recorded_state_check_confirms_the_result(bool toolHasCode)
    {
        long tail;
        await using (var old = new EngineCluster(1, _place.Configure) { StateMachines = { [Name] = () => new FirstTill() } })
        {
            EmbeddedEngine engine = await old.StartNodeAsync(1);
            await _place.UntilArchivedAsync(1);
            tail = await PayAsync(engine);
            await UntilComparedAsync(tail);
        }

        EngineServices? services = toolHasCode ? new() { StateMachines = { [Name] = () => new LaterTill(fee: 1) } } : null;
        await using EngineCluster kept = Running(() => new LaterTill(fee: 0));
        Assert.Equal(100, await TotalAsync(await _place.RestoreAsync(kept, point: null, services)));

        await using EngineCluster dropped = Running(() => new LaterTill(fee: 1));
        Assert.Contains("needs version 1 of its code", await HaltAsync(await _place.RestoreAsync(dropped, point: null, services)), StringComparison.Ordinal);

        // No state check follows the command at this restore point, so the state machine halts. The halt outlasts a restart, and ends when the
        // node runs the version that the halt message names.
        await using EngineCluster unconfirmed = Running(() => new LaterTill(fee: 1));
        string halt = await HaltAsync(await _place.RestoreAsync(unconfirmed, new() { Revision = tail }, services));
        Assert.Contains($"entry {tail} needs the behaviour of version 1", halt, StringComparison.Ordinal);
        await unconfirmed.StopNodeAsync(1);
        _ = await HaltAsync(await unconfirmed.StartNodeAsync(1));
        await unconfirmed.StopNodeAsync(1);
        unconfirmed.StateMachines[Name] = () => new FirstTill();
        Assert.Equal(100, await TotalAsync(await unconfirmed.StartNodeAsync(1)));
    }

    [Fact]
    public async Task A_restore_after_a_state_adoption_that_no_full_backup_holds_halts_until_an_operator_adopts_a_state_again()
    {
        await using (var old = new EngineCluster(1, _place.Configure) { StateMachines = { [Name] = () => new FirstTill() } })
        {
            EmbeddedEngine engine = await old.StartNodeAsync(1);
            await _place.UntilArchivedAsync(1);
            await UntilComparedAsync(await PayAsync(engine));
            await old.StopNodeAsync(1);
            old.StateMachines[Name] = () => new FirstTill(surcharge: 2);
            engine = await old.StartNodeAsync(1);
            await AdoptAsync(engine);
            Assert.Equal(102, await TotalAsync(engine));
            await _place.UntilArchivedAsync(await engine.Client.PutAsync("last", ""));
        }

        // Release 0.4.0 takes no full backup after an adoption.
        foreach (string later in _place.FilesOf("*.snap").Skip(1)) File.Delete(later);
        long adopted = await FindAdoptionAsync();
        await using EngineCluster cluster = Running(() => new FirstTill());
        EmbeddedEngine restored = await _place.RestoreAsync(cluster, new() { Revision = adopted });
        Assert.Contains($"dengine machine adopt {Name} 1", await HaltAsync(restored), StringComparison.Ordinal);
        await AdoptAsync(restored);
        Assert.Equal(100, await TotalAsync(restored));
    }

    [Fact]
    public async Task A_restore_names_the_version_and_verify_names_the_services_that_it_has_not_run()
    {
        await using (var old = new EngineCluster(1, _place.Configure) { StateMachines = { [Name] = () => new FirstTill() } })
        {
            EmbeddedEngine engine = await old.StartNodeAsync(1);
            await _place.UntilArchivedAsync(1);
            await _place.UntilArchivedAsync(await PayAsync(engine));
        }

        Assert.Contains("\"till\" needs version 1 of its code: the application applies 1 command",
            await LogOfRestoreAsync(point: null), StringComparison.Ordinal);
        using var archive = new BackupArchive(_place.Path);
        Assert.Equal([Name], (await archive.VerifyAsync()).UncheckedStateMachines);
    }

    private static EngineCluster Running(Func<Core.StateMachine.IStateMachine> create) => new(1) { StateMachines = { [Name] = create } };

    private static async Task<long> PayAsync(EmbeddedEngine engine)
    {
        await engine.Service(Name).SendAsync(new Pay(100));
        return (await engine.GetRecentCommandsAsync(Name))[^1].Index;
    }

    private static async Task<int> TotalAsync(EmbeddedEngine engine)
    {
        int total = 0;
        await EngineCluster.UntilAsync(async () => await Record.ExceptionAsync(async () => total = await engine.Service(Name).QueryAsync(new Total())) is null);
        return total;
    }

    private static async Task<string> HaltAsync(EmbeddedEngine engine)
    {
        await EngineCluster.UntilAsync(() => engine.Metrics.HaltedStateMachines == 1);
        await Assert.ThrowsAsync<StateMachineHaltedException>(async () => await engine.Service(Name).QueryAsync(new Total()));
        return Assert.Single(await engine.GetStateMachinesAsync()).Problem!;
    }

    private static Task AdoptAsync(EmbeddedEngine engine) =>
        EngineCluster.UntilAsync(async () => await Record.ExceptionAsync(() => engine.AdoptStateAsync(Name, 1)) is null);

    private async Task UntilComparedAsync(long revision)
    {
        using var archive = new BackupArchive(_place.Path);
        await _place.UntilArchivedAsync(revision);
        await EngineCluster.UntilAsync(() => new MachineReplay(archive, Name, () => new FirstTill()).Run().StateCheckedRevision > revision);
    }

    /// <summary>The first revision whose restore warns of the adoption.</summary>
    private async Task<long> FindAdoptionAsync()
    {
        long revision = (await _place.ListAsync())[0].FirstRevision;
        while (!(await LogOfRestoreAsync(new() { Revision = revision })).Contains($"was adopted at entry {revision}", StringComparison.Ordinal)) revision++;
        return revision;
    }

    private async Task<string> LogOfRestoreAsync(RestorePoint? point)
    {
        await using var cluster = new EngineCluster(1);
        using var backup = new MemoryStream(await _place.SaveAsync(point));
        await EmbeddedEngine.RestoreSnapshotAsync(backup, cluster.OptionsOf(1).Cluster.DbRootDir, 1, new EngineServices { LoggerFactory = cluster.Loggers });
        return string.Join('\n', cluster.Loggers.LinesOf(DEngine.Engine.EngineLog.EngineCategory));
    }

    private sealed record Pay(int Cents) : ICommand<bool>;

    private sealed record Total : IQuery<int>;

    private sealed record Books(int Cents);

    private sealed record LaterBooks(int Cents, int Limit = 10_000);

    private sealed class FirstTill : ReplicatedService<Books>
    {
        public FirstTill(int surcharge = 0)
            : base(new Books(0))
        {
            AddCommand<Pay, bool>((books, pay, _) => (new Books(books.Cents + pay.Cents + surcharge), true));
            AddQuery<Total, int>(static (books, _) => books.Cents);
        }
    }

    /// <summary>A later version whose state has a new member. With a fee, it no longer behaves like version 1.</summary>
    private sealed class LaterTill : ReplicatedService<LaterBooks>
    {
        public LaterTill(int fee)
            : base(new LaterBooks(0), version: 2)
        {
            AddCommand<Pay, bool>((books, pay, _) => (books with { Cents = books.Cents + pay.Cents - fee }, true));
            AddQuery<Total, int>(static (books, _) => books.Cents);
        }
    }
}
