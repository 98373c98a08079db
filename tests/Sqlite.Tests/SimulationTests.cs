using Dapper;
using DEngine.Simulation.Machines;

namespace DEngine.Sqlite.Tests;

public sealed class SimulationTests
{
    private const string Schema = "CREATE TABLE items (id INTEGER PRIMARY KEY, title TEXT NOT NULL UNIQUE)";

    private static readonly SimulatedDatabase Todo = new(() => new TodoList(Schema));

    [Fact]
    public void A_sweep_runs_the_handlers_and_shows_commands_replies_and_rows_to_the_workload_and_the_model()
    {
        bool hasSeenReply = false;
        var simulation = MachineSimulation.OfDatabase(
            Todo,
            (dice, client) =>
            {
                hasSeenReply |= client.Replies is [.., (AddItem, long)];
                return CountIn(client.State) < 5 ? new AddItem($"item {dice.Next(8)}") : new Clear();
            },
            () =>
            {
                long count = 0;
                return step =>
                {
                    count += step.Command is AddItem ? 1 : -(int)step.Reply!;
                    Assert.Equal(count, CountIn(step.State));
                };
            },
            mayThrow: true);
        simulation.Sweep(seeds: 2);
        Assert.True(hasSeenReply);
        Assert.Equal(["AddItem: Int64", "AddItem: threw SqlCommandException", "Clear: Int32"], simulation.Coverage.Replies.Keys);
    }

    [Fact]
    public void A_command_that_is_rolled_back_fails_the_sweep_and_its_scenario_can_be_replayed()
    {
        var simulation = MachineSimulation.OfDatabase(Todo, (_, _) => new AddItem("green tea"));
        SimulationFailedException failure = Fail(simulation);
        Assert.Contains("UNIQUE constraint failed: items.title", failure.Message, StringComparison.Ordinal);
        Assert.Throws<SimulationFailedException>(() => simulation.Replay(failure.Scenario));
    }

    [Fact]
    public void A_correct_database_passes_the_recovery_of_a_stopped_node() => MachineSimulation.OfDatabase(Todo, (_, _) => new Clear()).Replay("""
        own-machine application, forming yes, pages 512
        until n1 leads
        wait 1s
        c0 add count0 proposing $migrate%20{}%2041f1af5f
        until c0 ok
        c0 put k1 1 length 1500
        until c0 ok
        snapshot n1
        wait 200ms
        drill n1 Recover harming Nothing seed 1
        expect run has DirectoryBackups 1
        finish
        """);

    [Fact]
    public void A_handler_that_is_not_deterministic_fails_the_sweep() =>
        Assert.Contains("diverged", Fail(MachineSimulation.OfDatabase(Todo, (_, _) => new AddRandomItem())).Message, StringComparison.Ordinal);

    [Fact]
    public void A_failed_migration_fails_the_sweep_even_if_commands_may_fail()
    {
        var simulation = MachineSimulation.OfDatabase(new SimulatedDatabase(() => new TodoList("CREATE TABLE")), (_, _) => new Clear(), mayThrow: true);
        Assert.Contains("The migration from version 0 to 1", Fail(simulation).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_sweep_tests_the_rollout_of_a_migration()
    {
        Rollout("ALTER TABLE items ADD COLUMN done INTEGER").Sweep(seeds: 2);
        MachineSimulation failsOnRows = Rollout("CREATE TABLE counts (n CHECK (n = 0)); INSERT INTO counts SELECT count(*) FROM items");
        Assert.Contains("The migration from version 1 to 2", Fail(failsOnRows, seeds: 20).Message, StringComparison.Ordinal);

        static MachineSimulation Rollout(string migration) => MachineSimulation
            .OfDatabase(new SimulatedDatabase(() => new TodoList(Schema, migration)), (dice, _) => new AddItem($"item {dice.Next(8)}"), mayThrow: true)
            .UpdatedFrom(() => new TodoList(Schema));
    }

    [Fact]
    public void A_sweep_in_which_no_command_reaches_a_handler_fails()
    {
        var simulation = MachineSimulation.OfBytes(() => new TodoList(Schema), _ => [.. """{"Title":"tea"}"""u8]);
        InvalidOperationException error = Assert.Throws<InvalidOperationException>(() => simulation.Sweep(seeds: 1));
        Assert.Contains("no command reached a handler", error.Message, StringComparison.Ordinal);
    }

    private static long CountIn(DatabaseState state) => state.Query(db => db.ExecuteScalar<long>("SELECT count(*) FROM items"));

    private static SimulationFailedException Fail(MachineSimulation simulation, int seeds = 1)
    {
        simulation.ShrinkEffort = 1;
        return Assert.Throws<SimulationFailedException>(() => simulation.Sweep(seeds));
    }

    private sealed record AddItem(string Title) : ICommand<long>;

    private sealed record AddRandomItem : ICommand<int>;

    private sealed record Clear : ICommand<int>;

    private sealed class TodoList : AnySql
    {
        public TodoList(params string[] migrations)
            : base(migrations)
        {
            AddCommand<AddItem, long>((db, item, context) => db.ExecuteScalar<long>("INSERT INTO items (title) VALUES (?1) RETURNING id", item.Title));
            AddCommand<AddRandomItem, int>((db, item, context) => db.Execute("INSERT INTO items (title) VALUES (?1)", Guid.NewGuid()));
            AddCommand<Clear, int>((db, clear, context) => db.Execute("DELETE FROM items"));
        }
    }
}
