using DEngine.Core.Persistence;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Log;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Machines.Durable;
using DEngine.Simulation.Tests.Invariants;

namespace DEngine.Simulation.Tests.Machines;

public sealed class DurableMachineTests
{
    private const string Settings = "own-machine releases; durable-machine 1; pages 128; retained-entries 0";
    private const string Command = "c0 add count0 proposing a; until c0 ok";
    private const string Checkpointed = $"wait 550ms; {Command}; wait 2s; snapshot n1; wait 200ms";

    /// <summary>
    /// A durable state machine keeps its state in its own files, together with a receipt for each applied command, which holds the reply. After a
    /// restart, the node takes the replies from the receipts and does not apply the commands again. The checkers compare each with the model's.
    /// </summary>
    [Fact]
    public void A_restarted_node_takes_the_replies_after_its_checkpoint_from_receipts()
    {
        var stage = new Stage($"{Checkpointed}; {Command}; {Command}; crash n1; restart n1; wait 50ms", Settings);
        Assert.Equal(2, stage.World.Contents[Quantity.ReplayedReceipts]);
    }

    /// <summary>The log of n1 has not yet recorded that its last command is committed, and n3 cannot acknowledge anything before it has a snapshot.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_restarted_leader_sends_a_snapshot_to_the_only_follower_that_is_left(bool endsWithConfirmation)
    {
        var stage = new Stage($"wait 550ms; crash n3; wait 2s; {Checkpointed}; {Command}", Settings);
        DurableState files = stage[1].OwnReplica!.Code!.Durable!;
        foreach (long provisional in endsWithConfirmation ? (long[])[1, 0] : [])
        {
            files.ProvisionalIndex = provisional;
            Assert.True(files.TryPublish(stage.Node(1).AppliedIndex));
        }

        stage.Then("crash n1; crash n2; restart n1; restart n3; wait 5s");
        Assert.Equal(stage.Node(1).AppliedIndex, stage.Node(3).AppliedIndex);
        Assert.Null(stage[3].OwnReplica!.Outage);
    }

    /// <summary>
    /// Only n1 can be elected, so stepping down does not help. Its checkpoint was written while its state machine was halted, so n1 opens the state
    /// machine's files only after startup, once it has read the pending commands that the checkpoint holds.
    /// </summary>
    [Fact]
    public void A_restarted_leader_sends_that_snapshot_even_if_its_checkpoint_was_written_during_a_halt()
    {
        var stage = new Stage($"wait 550ms; crash n3; wait 2s; {Checkpointed}; {Command}", $"{Settings}; snapshots no");
        Replica replica = stage[1].OwnReplica!;
        StateDirectory directory = replica.Code!.Durable!.Directories.Current!;
        stage[1].Durability!.Disk.Faulted.Add(directory.Path);
        directory.Corruption = new StorageDamagedException("A read has failed once.");
        replica.CheckFiles(stage.Raft(1).Log.Last);
        directory.Corruption = null;
        replica.Rebuild();

        stage.Then($"snapshot n1; wait 2s; {Command}; crash n1; crash n2; restart n1; restart n3; wait 5s");
        Assert.Equal(stage.Node(1).AppliedIndex, stage.Node(3).AppliedIndex);
        Assert.Null(stage[3].OwnReplica!.Outage);
    }

    /// <summary>A leader steps down if its state is unavailable and its quorum needs a snapshot.</summary>
    [Fact]
    public void A_state_whose_files_are_ahead_of_the_log_is_unavailable()
    {
        var stage = new Stage($"{Checkpointed}; isolate n1", Settings);
        RestartWithCommandInFiles(stage, new ApplyContext(stage.Raft(1).Log.LastIndex + 10, stage.Raft(1).Term));
        Assert.True(stage.Raft(1).Resources.IsStateUnavailable);
    }

    /// <summary>
    /// The state machine's files on n1 record a command at the position of an entry that only n1 has. The command's timestamp or branch differs
    /// from that entry's, so it comes from another history, and n1 must not conclude that the entry is committed.
    /// </summary>
    [Theory]
    [InlineData(1, 0UL)]
    [InlineData(0, 7UL)]
    public void Files_from_another_history_commit_nothing(int laterMs, ulong branch)
    {
        var stage = new Stage($"{Checkpointed}; isolate n1; propose n1; wait 20ms", Settings);
        ApplyContext context = LastEntryOf(stage, laterMs, branch);
        RestartWithCommandInFiles(stage, context);
        Assert.InRange(stage.Raft(1).CommitIndex, 1, context.Index - 1);
    }

    /// <summary>The control for the previous test. No quorum has the entry, so the checker fails as soon as n1 commits it.</summary>
    [Fact]
    public void Files_from_the_same_history_commit_their_last_entry()
    {
        var stage = new Stage($"{Checkpointed}; isolate n1; propose n1; wait 20ms", Settings);
        ApplyContext context = LastEntryOf(stage, laterMs: 0, branch: 0);
        Stage.AssertViolation("CQ", $"n1 committed {stage.Raft(1).Log.Last}", () => RestartWithCommandInFiles(stage, context));
    }

    [Fact]
    public void A_violated_invariant_that_a_replica_catches_fails_the_run()
    {
        var stage = new Stage(Checkpointed, Settings);
        RecordCommand(stage, new ApplyContext(stage.Raft(1).Log.LastIndex + 10, stage.Raft(1).Term));
        Stage.AssertViolation("INV", "receipts are in the order of the log", () => stage.Then(Command));
    }

    [Fact]
    public void Files_that_are_rejected_without_a_reason_fail_the_run()
    {
        var stage = new Stage(Checkpointed, Settings);
        MachineDisk disk = Assert.IsType<DurableHost>(stage[1].Durability).Disk;

        // Neither a corrupted earlier directory nor a write that once failed is a reason.
        disk.Faulted.Add(MachineDisk.NameOf("own", 1));
        disk.Failed.Add(DirectoryOf(stage).Path);
        DirectoryOf(stage).Corruption = new StorageDamagedException("No fault has caused this.");
        Stage.AssertViolation("OWN", "rejects files to which nothing has happened", () => stage.World.RunUntil(stage.World.Queue.Now + Stage.Ms(1000)));
    }

    private static StateDirectory DirectoryOf(Stage stage) => stage[1].OwnReplica!.Code!.Durable!.Directories.Current!;

    private static ApplyContext LastEntryOf(Stage stage, int laterMs, ulong branch)
    {
        Entry last = stage.Raft(1).Log[stage.Raft(1).Log.LastIndex];
        return new ApplyContext(last.Index, last.Position.Term, last.Stamp.Time + Stage.Ms(laterMs)) { History = branch };
    }

    private static void RecordCommand(Stage stage, ApplyContext context)
    {
        DurableState files = stage[1].OwnReplica!.Code!.Durable!;
        files.Record(new MachineStep(StepKind.Command, context), replies: 0, reply: []);
        Assert.True(files.TryPublish(context.Index));
    }

    private static void RestartWithCommandInFiles(Stage stage, ApplyContext context)
    {
        RecordCommand(stage, context);
        stage.Then("crash n1; restart n1; wait 500ms");
        Assert.True(stage[1].OwnReplica!.IsReplaying);
    }
}
