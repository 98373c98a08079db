using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Machines.Threads;
using DEngine.Simulation.Machines.Transactions;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Scenarios;
using DEngine.Simulation.Scenarios.Language;
using DEngine.Simulation.Tests.Invariants;
using DEngine.Simulation.Workload;
using DEngine.Simulation.World.Nodes;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Machines;

/// <summary>A database with a thread of its own, and the checkers of what its callers learn.</summary>
[Trait("Size", "Medium")]
public sealed class DatabaseThreadTests
{
    [Fact]
    public void The_scenario_of_a_seed_with_a_database_thread_replays_the_same_run()
    {
        RunPlan plan = Enumerable.Range(1, 100).Select(seed => RunPlan.Draw((ulong)seed)).First(drawn => drawn.Application.HasDatabaseThread);
        var recording = new RunScript();
        RunResult generated = Simulator.Run(plan, new RunOptions { Recording = recording });

        Assert.False(generated.IsFailure, generated.ToString());
        Assert.Equal(generated.Summary, ScenarioRunner.Run("thread", ScenarioWriter.Write(plan, [], recording, [])).Run.Summary);
    }

    [Fact]
    public void A_database_that_hangs_on_every_node_causes_no_election_and_delays_no_write_to_the_store()
    {
        Stage stage = Settled("max-operations 8");
        foreach (SimulatedNode node in stage.World.Nodes) node.DatabaseThread!.HangsUntil = TimeSpan.MaxValue;
        long term = stage.World.HighestTerm();

        for (int round = 0; round < 30; round++)
        {
            Host(stage).Propose([(byte)'a'], static (_, _) => { });
            stage.Then($"wait 100ms; c0 put x {round} through node via {Host(stage).Node.Id}; until c0 ok within 20ms");
        }

        Assert.Equal(term, stage.World.HighestTerm());
    }

    [Fact]
    public void A_hung_follower_bounds_its_backlog_although_the_others_have_passed_the_command_that_exceeds_its_time_limit()
    {
        Stage stage = Settled("max-operations 16; write-time-limit 500ms");
        TransactionHost host = Host(stage);
        host.Node.DatabaseThread!.HangsUntil = TimeSpan.MaxValue;
        host.Propose([(byte)'a'], static (_, _) => { });
        stage.World.RunFor(Ms(1000));

        Assert.Null(stage.Missed((world, plan, deadline) => new HungDatabaseChecker(world, plan, deadline).Flood(host, limit: 16)));
    }

    [Fact]
    public void A_backlog_beyond_its_limit_is_detected()
    {
        Stage stage = Settled();
        Host(stage).Node.DatabaseThread!.HangsUntil = TimeSpan.MaxValue;

        string? found = stage.Missed((world, plan, deadline) => new HungDatabaseChecker(world, plan, deadline).Flood(Host(stage), limit: 2));
        AssertViolation("HUNG", "its limit is 2", found);
    }

    [Fact]
    public void An_endless_write_that_is_not_canceled_is_detected()
    {
        Stage stage = Settled();

        // One follower votes only after the operator has skipped the write.
        stage.Then($"pause {stage.World.Nodes.ToArray().Last(node => !node.IsLeader).Id} for 3s");

        string? found = stage.Missed((world, plan, deadline) => new HungDatabaseChecker(world, plan, deadline).CancelEndless(Host(stage)));
        AssertViolation("HUNG", "needs an operator's skip", found);
    }

    [Fact]
    public void A_stale_read_a_wrong_reply_and_the_cancellation_of_a_command_that_was_seen_are_detected()
    {
        Stage stage = Settled();
        StateMachineChecker machine = stage.World.Machine!;
        LateResultChecker checker = machine.LateResults!;
        CustomMachine stale = Host(stage).Node.DatabaseThread!.Machine!.Inner.Copy();
        Host(stage).Propose([(byte)'a'], static (_, _) => { });
        stage.World.RunFor(Ms(100));
        LogPosition written = stage.World.States.PositionAt(checker.SeenIndex);

        AssertViolation("LATE", "has not had since", () => checker.OnRead(N1, written.Index, stale));
        Assert.False(checker.AcceptsReply(written, NamedStateMachine.EngineReply(EngineRejection.Skipped, written.Index)));
        Assert.False(checker.AcceptsReply(written, [NamedStateMachine.EngineReply(EngineRejection.Busy, 0)[0], 0xFF, 0xFF]));
        AssertViolation("LATE", "a caller has seen", () => machine.OnSkipped(written.Index, stage.World.States.Last, isForced: false));
    }

    private static Stage Settled(string settings = "")
    {
        var stage = new Stage(
            "wait 500ms", $"own-machine database; durable-machine 1; database-thread yes; database-callers 1; {settings}", election: "wait 500ms");
        stage.World.Settle();
        foreach (SimulatedClient client in stage.World.Clients) client.SetGoal(0);
        Assert.Null(stage.Missed((world, _, deadline) => new TransactionLivenessChecker(world, world.Transactions!, deadline).AwaitQuiet()));
        return stage;
    }

    private static TransactionHost Host(Stage stage) => stage.World.Transactions!.Hosts.First(host => !host.Node.IsLeader);
}
