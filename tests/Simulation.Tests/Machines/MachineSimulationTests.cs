using System.Runtime.CompilerServices;
using DEngine.Core.StateMachine;
using DEngine.Simulation.Machines;

namespace DEngine.Simulation.Tests.Machines;

/// <summary>Tests what a simulation exposes to an application's workload, model and test.</summary>
[Trait("Size", "Medium")]
public sealed class MachineSimulationTests
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    [Fact]
    public void A_workload_sees_the_state_and_only_the_replies_of_its_own_client()
    {
        Dictionary<long, long> owners = [];
        int seenInState = 0;
        MachineSimulation.Of(() => new Cloakroom(Minute), (_, client) =>
        {
            foreach ((Cloakroom.Command _, Cloakroom.Reply reply) in client.Replies)
            {
                // A client is identified by the first ticket that it was given.
                owners.TryAdd(reply.Ticket, client.Replies[0].Reply.Ticket);
                Assert.Equal(client.Replies[0].Reply.Ticket, owners[reply.Ticket]);
                if (client.State.ContainsKey(reply.Ticket)) seenInState++;
            }

            return new Cloakroom.Leave();
        }).Sweep(seeds: 1);

        Assert.InRange(owners.Values.Distinct().Count(), 2, int.MaxValue);
        Assert.InRange(seenInState, owners.Count, int.MaxValue);
    }

    [Fact]
    public void A_workload_of_bytes_sees_the_state_machine_and_its_replies()
    {
        bool hasSeenOwnEffect = false;
        var simulation = MachineSimulation.OfBytes(() => new Ledger(), (_, client) =>
        {
            hasSeenOwnEffect |= client.Replies is [.., var last] && BitConverter.ToUInt64(last.Reply) == client.State.StateDigest;
            return [.. "pay 12"u8];
        });
        simulation.Sweep(seeds: 1);

        Assert.True(hasSeenOwnEffect);
        Assert.Equal(["pay #"], simulation.Coverage.Commands.Keys);
    }

    [Fact]
    public void A_model_sees_the_events_of_each_command()
    {
        int events = 0;
        MachineSimulation.Of(() => new Cloakroom(Minute), Cloakroom.Workload, () => step =>
        {
            string[] expected = step.Command is Cloakroom.Leave ? [$"coat {step.Reply.Ticket} is kept"] : [];
            Assert.Equal(expected, step.Events.Select(emitted => emitted.Text));
            events += step.Events.Count;
        }).Sweep(seeds: 1);
        Assert.NotEqual(0, events);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Replicas_that_emit_different_events_fail_the_run(bool differInNumber)
    {
        int instances = 0;
        var simulation = MachineSimulation.Of(() => new ChattyCloakroom(++instances, differInNumber), Cloakroom.Workload);
        simulation.ShrinkEffort = 0;
        Assert.Matches(@"^OWN replicas diverged: n\d emitted ", Assert.Throws<SimulationFailedException>(() => simulation.Sweep(seeds: 1)).Run.Reason);
    }

    [Fact]
    public void A_new_release_may_emit_other_events_than_the_old_one() =>
        MachineSimulation.Of(() => new ChattyCloakroom(2, repeats: true), Cloakroom.Workload).UpdatedFrom(() => new Cloakroom(Minute)).Sweep(seeds: 2);

    [Fact]
    public void A_sweep_counts_each_committed_command_once_with_its_reply_and_events()
    {
        var simulation = MachineSimulation.Of(() => new Divider(), dice => dice.Pick(0, 5, 50), mayThrow: true);
        simulation.KindOf = value => value is int divisor ? $"by {divisor}" : null;
        simulation.Sweep(seeds: 2);
        MachineCoverage coverage = simulation.Coverage;

        Assert.Equal(["by 0: threw DivideByZeroException", "by 50: False", "by 5: True"], coverage.Replies.Keys);
        Assert.Equal(coverage.Commands["by 5"], coverage.Replies["by 5: True"]);
        Assert.Equal(new Dictionary<string, int> { ["dividing by #"] = coverage.Commands["by 5"] + coverage.Commands["by 50"] }, coverage.Events);
        Assert.Contains($"{coverage.Commands["by 0"]}  by 0: threw DivideByZeroException", coverage.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void The_runs_that_shrink_a_failure_are_not_counted()
    {
        var simulation = MachineSimulation.Of(() => new Divider(), _ => 5, () => step => Assert.InRange(step.State, 1, 3));
        simulation.ShrinkEffort = 5;
        Assert.Throws<SimulationFailedException>(() => simulation.Sweep(seeds: 1));
        Assert.Equal(3, simulation.Coverage.Commands["Int32"]);
    }

    [Fact]
    public void A_failure_and_its_replay_have_the_stack_trace_of_the_exception_in_Apply()
    {
        var simulation = MachineSimulation.Of(() => new Divider(), _ => 0);
        simulation.ShrinkEffort = 0;
        SimulationFailedException found = Assert.Throws<SimulationFailedException>(() => simulation.Sweep(seeds: 1));
        SimulationFailedException replayed = Assert.Throws<SimulationFailedException>(() => simulation.Replay(found.Scenario));

        Assert.All([found, replayed], failure =>
            Assert.Contains("Divider.Divide(", Assert.IsType<DivideByZeroException>(failure.InnerException).StackTrace, StringComparison.Ordinal));
    }

    [Fact]
    public void A_failure_has_the_exception_of_the_model_or_of_the_workload()
    {
        var thrown = new InvalidOperationException("not so");
        var ofModel = MachineSimulation.Of(() => new Divider(), _ => 5, () => _ => throw thrown);
        ofModel.ShrinkEffort = 0;
        Assert.Same(thrown, Assert.Throws<SimulationFailedException>(() => ofModel.Sweep(seeds: 1)).InnerException);

        var ofWorkload = MachineSimulation.Of(() => new Divider(), (_, client) => client.State < 2 ? 5 : throw thrown);
        SimulationFailedException failure = Assert.Throws<SimulationFailedException>(() => ofWorkload.Sweep(seeds: 1));
        Assert.Same(thrown, failure.InnerException);
        Assert.Contains("the workload threw", failure.Message, StringComparison.Ordinal);
    }

    /// <summary>Its events show which instance it is, by their text or by their number.</summary>
    private sealed class ChattyCloakroom(int instance, bool repeats) : Cloakroom(Minute)
    {
        protected override void Announce(long ticket, ApplyContext context)
        {
            for (int i = 0; i < (repeats ? instance : 1); i++) context.Emit(repeats ? "kept" : $"kept by {instance}");
        }
    }

    /// <summary>Counts its commands, and returns whether ten divided by the command is at least one.</summary>
    private sealed class Divider() : JsonStateMachine<int, int, bool>(0, version: 1)
    {
        protected override (int, bool) Apply(int count, int divisor, ApplyContext context)
        {
            context.Emit($"dividing by {divisor}");
            return (count + 1, Divide(divisor) > 0);
        }

        [MethodImpl(MethodImplOptions.NoInlining)]
        private static int Divide(int divisor) => 10 / divisor;
    }
}
