using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Locks;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Machines.Transactions;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Scenarios;
using DEngine.Simulation.Scenarios.Language;
using DEngine.Simulation.Tests.Invariants;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Machines;

/// <summary>Transactions on the simulator's database, and the checkers of the write lock.</summary>
[Trait("Size", "Medium")]
public sealed class TransactionTests
{
    private static readonly LockRequest Commit = new(LockAction.Commit, new LockOwner(N1, Process: 1), TimeSpan.Zero);

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void In_a_healthy_cluster_nothing_aborts_and_a_forgotten_or_dead_holder_only_delays_others(ulong seed)
    {
        RunResult result = Simulator.Run(PlainPlan.Create() with
        {
            Seed = seed,
            Machine = RowDatabase.Plain,
            Application = new ApplicationPlan { DatabaseCallers = 3 },
        });

        Assert.Equal("passed", result.Describe());
        Assert.NotEqual(0, result.Contents![Quantity.CommittedTransactions]);
        Assert.Equal(3, result.Contents[Quantity.CalmLockRounds]);
    }

    [Fact]
    public void The_scenario_of_a_seed_with_transactions_replays_the_same_run()
    {
        RunPlan plan = Enumerable.Range(1, 100).Select(seed => RunPlan.Draw((ulong)seed)).First(drawn => drawn.Application.DatabaseCallers > 0);
        var recording = new RunScript();
        RunResult generated = Simulator.Run(plan, new RunOptions { Recording = recording });

        Assert.False(generated.IsFailure, generated.ToString());
        Assert.Equal(generated.Summary, ScenarioRunner.Run("transactions", ScenarioWriter.Write(plan, [], recording, [])).Run.Summary);
    }

    [Fact]
    public void The_model_detects_a_lost_update_a_second_application_and_a_wrong_reply()
    {
        var model = new SerialModel();
        model.Check(Increment(id: 1, from: 0));
        model.Check(Increment(id: 2, from: 1));

        Assert.Contains("has read 1 in row 0", Rejection(Increment(id: 3, from: 1)), StringComparison.Ordinal);
        Assert.Contains("applied twice", Rejection(Increment(id: 2, from: 2)), StringComparison.Ordinal);
        Assert.Contains("reply must be 1", Rejection(Increment(id: 4, from: 2) with { Reply = [0, 0] }), StringComparison.Ordinal);

        string Rejection(Applied<IStateMachine, byte[], byte[]> applied) => Assert.Throws<InvalidOperationException>(() => model.Check(applied)).Message;
    }

    [Fact]
    public void An_outcome_that_contradicts_the_log_is_detected()
    {
        List<Applied<IStateMachine, byte[], byte[]>> log = [Increment(id: 1, from: 0), Increment(id: 2, from: 1)];
        var checker = new TransactionOutcomeChecker(() => log);
        checker.OnDone(1);
        checker.OnNotDone(3, "LostLock");

        AssertViolation("TXN", "2 is reported as not done", () => checker.OnNotDone(2, "LostLock"));
        AssertViolation("TXN", "4 is reported as done", () => checker.OnDone(4));
        log.Add(Increment(id: 3, from: 2));
        AssertViolation("TXN", "3 is reported as not done", () => checker.Update());
    }

    [Fact]
    public void A_transaction_that_misses_an_earlier_commit_is_detected()
    {
        Stage stage = Settled();
        Assert.Null(Check(stage, checker => checker.AwaitQuiet()));
        TransactionHost[] hosts = [.. stage.World.Transactions!.Hosts];
        TransactionHost isolated = Array.Find(hosts, host => !host.Node.IsLeader)!;
        stage.Then($"isolate {isolated.Node.Id}");
        Array.Find(hosts, host => host.Node.IsLeader)!.Callers[0].Assign(CallerIntent.Write);
        stage.World.RunFor(Ms(20));

        // The isolated node is told that it holds the lock, although its replica lacks that write.
        var acquire = new LockRequest(LockAction.Acquire, isolated.Owner, isolated.Node.Now) { Wants = LockWants.Transactions };
        TransactionCaller reader = isolated.Callers[0];
        reader.Assign(CallerIntent.RollBack);
        stage.World.RunFor(Ms(1));
        isolated.OnView(isolated.Coordinator.View with { Lock = WriteLock.Free.Apply(acquire, default(ApplyContext) with { Index = long.MaxValue }) });
        AssertViolation("TXN", "does not see it", () => stage.World.RunFor(Ms(100)));
    }

    [Fact]
    public void A_caller_that_fails_in_a_healthy_cluster_is_detected()
    {
        Stage stage = Settled();
        Assert.Null(Check(stage, checker => checker.AwaitQuiet()));
        stage.World.Transactions!.Hosts.First().Coordinator.Stop();

        AssertViolation("TXN", "fails in a healthy cluster", Check(stage, checker => checker.Compete("without a fault", holderDies: null)));
        AssertViolation("LIVE", "does not complete a write and a transaction", Check(stage, checker => checker.Run()));
    }

    [Fact]
    public void A_lock_that_stays_held_is_detected()
    {
        Stage stage = Settled();
        Assert.Null(Check(stage, checker => checker.AwaitQuiet()));
        TransactionHost[] hosts = [.. stage.World.Transactions!.Hosts];
        hosts[0].Callers[0].Assign(CallerIntent.Commit);
        Assert.True(stage.World.RunUntil(stage.World.Queue.Now + Ms(1000), () => hosts[0].Coordinator.Open is not null));
        Array.ForEach(hosts, host => host.Coordinator.Stop());

        AssertViolation("LIVE", "stays held", Check(stage, checker => checker.AwaitQuiet()));
    }

    private static Stage Settled()
    {
        var stage = new Stage("wait 500ms", "clients 0; own-machine database; database-callers 1", election: "wait 500ms");
        stage.World.Settle();
        return stage;
    }

    private static string? Check(Stage stage, Action<TransactionLivenessChecker> check) =>
        stage.Missed((world, _, deadline) => check(new TransactionLivenessChecker(world, world.Transactions!, deadline)));

    private static Applied<IStateMachine, byte[], byte[]> Increment(uint id, ushort from) => new(
        default, RowScript.CommitOf(Commit, [new RowScript(id, [new(RowVerb.Read, 0, from), new(RowVerb.Set, 0, (ushort)(from + 1))])]), [1, 0],
        new RowDatabase(1));
}
