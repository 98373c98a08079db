using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Responses;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Invariants;

/// <summary>Tests the checkers of node states, and of what reads return from them.</summary>
public sealed class StateTests
{
    [Fact]
    public void A_digest_mismatch_or_a_stop_requires_a_diverged_state_and_a_diverged_node_must_not_continue()
    {
        var sound = new Stage();
        DivergenceChecker checker = sound.World.Divergence;
        checker.CheckEnd(sound.World);
        AssertViolation("DIG", "nothing has gone wrong", () => checker.OnDigestMismatch(sound[2]));
        AssertViolation("DIG", "its state is correct", () => checker.OnStopped(sound[2], "it differs"));

        var wrong = new Stage("corrupt n2; c0 put x 1; wait 50ms");
        checker = wrong.World.Divergence;
        checker.OnDigestMismatch(wrong[2]);
        checker.OnStopped(wrong[2], "it differs");
        AssertViolation("DIG", "n2 continues with a diverged state", () => checker.CheckEnd(wrong.World));
    }

    [Fact]
    public void A_read_is_neither_older_than_one_before_it_nor_from_the_future()
    {
        var stage = new Stage("drop n1>n3; propose n1; wait 9ms");
        var checker = new ReadConsistencyChecker(nodeCount: 3);
        void Show(int node, long promised) => checker.OnShown(stage.World.States, stage.Node(node), position: 0, promised, stage[node].View());
        Show(3, promised: 1);
        AssertViolation("READ", "promises its state at index 2", () => Show(3, promised: 2));
        Show(1, promised: 2);
        AssertViolation("READ", "after the one at 2", () => Show(3, promised: 1));
        AssertViolation("READ", "are committed", () => checker.OnShown(new Stage().World.States, stage.Node(1), position: 0, promised: 0, stage[1].View()));
        checker.CheckFreshness("a read", checker.Acknowledged, new LogPosition(1, 2));
        AssertViolation("FRESH", "before it began", () => checker.CheckFreshness("a read", checker.Acknowledged, new LogPosition(1, 1)));
    }

    [Fact]
    public void A_write_is_applied_once()
    {
        var stage = new Stage("c0 put x 1; c0 put x 2; wait 50ms");
        var store = new OnceOnlyStore(N1, stage.Plan.TreeFill);
        void Apply(long entry, long at)
        {
            Assert.True(SessionEnvelope.TryRead(stage.World.States.EntryAt(entry).Payload.Span, out SessionEnvelope sent));
            store.Apply(new ApplyContext(at, 1, default), sent.Command, new ArrayBufferWriter<byte>());
        }

        Apply(entry: 3, at: 1);
        Apply(entry: 4, at: 2);
        AssertViolation("XO", "a second time", () => Apply(entry: 3, at: 3));
    }

    [Fact]
    public void Two_branches_of_a_history_open_no_session_under_the_same_number()
    {
        var stage = new Stage("c0 put x 1; wait 50ms");
        CommittedStates lived = stage.World.States;
        Entry opening = lived.EntryAt(2);
        var branches = new CommittedBranches(stage.Plan, stage.World.Contents);
        branches.Add(branches.Current, lived.EntryAt(1));
        branches.Add(branches.Current, opening);
        branches.Fork(branches.Current, count: 1);
        AssertViolation("XO", "another branch", () => branches.Add(branches.Current, opening));
    }
}
