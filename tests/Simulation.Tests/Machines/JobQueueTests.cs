using DEngine.Core.StateMachine;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Machines;
using DEngine.Testing;
using Jobs;
using Xunit.Abstractions;

namespace DEngine.Simulation.Tests.Machines;

/// <summary>Tests examples/job-queue as an application's own tests would.</summary>
[Trait("Size", "Medium")]
public sealed class JobQueueTests(ITestOutputHelper output)
{
    [Fact]
    public void The_queue_passes_the_state_machine_conformance_suite() =>
        Assert.Equal(StateMachineConformance.Cases.Count, StateMachineConformance.RunAll(() => new QueueFixture()));

    [Fact]
    public void No_job_is_lent_to_two_workers_at_the_same_time_under_any_faults()
    {
        var simulation = MachineSimulation.Of(() => new JobQueue(), Workload, Model);
        simulation.Sweep(seeds: 8);
        output.WriteLine(simulation.Coverage.ToString());

        // Some workers finished their jobs, and some were too late, because a timer had taken the job back.
        Assert.Contains("Finish: Job", simulation.Coverage.Replies);
        Assert.Contains("Finish: null", simulation.Coverage.Replies);
        Assert.Contains("TakeBack", simulation.Coverage.Timers);
    }

    [Fact]
    public void The_deliberate_bug_is_found_and_shrunk_and_its_scenario_passes_without_it()
    {
        var simulation = MachineSimulation.Of(() => new ForgetfulQueue(), Workload, Model);
        SimulationFailedException found = Assert.Throws<SimulationFailedException>(() => simulation.Sweep(seeds: 100));
        output.WriteLine(found.Message);

        Assert.Equal("OWN", found.Run.Tag);
        Assert.InRange(found.Scenario.Split('\n').Length, 3, 40);
        Assert.Contains("a replica that was never restored", found.Page, StringComparison.Ordinal);
        Assert.Equal("OWN", Assert.Throws<SimulationFailedException>(() => simulation.Replay(found.Scenario)).Run.Tag);
        MachineSimulation.Of(() => new JobQueue(), Workload, Model).Replay(found.Scenario);
    }

    [Fact]
    public void A_wrong_result_that_all_nodes_agree_on_is_detected_by_the_model()
    {
        var simulation = MachineSimulation.Of(() => new HastyQueue(), Workload, Model);
        simulation.ShrinkEffort = 0;
        Assert.Contains("is still lent", Assert.Throws<SimulationFailedException>(() => simulation.Sweep(seeds: 100)).Run.Reason, StringComparison.Ordinal);
    }

    /// <summary>A worker usually finishes the job that it has just claimed.</summary>
    private static JobCommand Workload(Dice dice, ClientView<Backlog, JobCommand, Job?> client) =>
        client.Replies is [.., (Claim claim, { } job)] && dice.Next(4) > 0 ? new Finish(claim.Worker, job.Id) : EnqueueOrClaim(dice);

    private static JobCommand EnqueueOrClaim(Dice dice) =>
        dice.Pick<JobCommand>(new Enqueue("a job"), new Claim(dice.Pick("ada", "bob"), TimeSpan.FromMinutes(2)));

    private static Action<Applied<Backlog, JobCommand, Job?>> Model()
    {
        Dictionary<int, (string Worker, TimeSpan Until)> lent = [];
        return step =>
        {
            switch (step.Command, step.Reply)
            {
                case (Claim claim, { Id: var id }):
                    Assert.True(lent.TryAdd(id, (claim.Worker, step.Context.Time + claim.Duration)), $"job {id} is lent twice");
                    break;
                case (Finish finish, { Id: var id }):
                    Assert.True(lent.Remove(id, out var last) && last.Worker == finish.Worker, $"job {id} is not this worker's");
                    Assert.Equal(new JobDone(id, finish.Worker), Assert.Single(step.StoredEvents));
                    break;
                case (TakeBack(var id), _):
                    Assert.True(lent.Remove(id, out var late) && late.Until <= step.Context.Time, $"job {id} is still lent");
                    Assert.Equal(new JobOverdue(id, late.Worker), Assert.Single(step.StoredEvents));
                    break;
            }

            Assert.True(lent.Count == step.Timers.Count, "a lent job has no timer, or a finished one still has");
        };
    }

    /// <summary>The deliberate bug: the last ID is kept in a field, which no snapshot contains. A restored node assigns the same IDs again.</summary>
    private sealed class ForgetfulQueue : JobQueue
    {
        private int _lastId;

        protected override (Backlog, Job?) Apply(Backlog state, JobCommand command, ApplyContext context) =>
            base.Apply(command is Enqueue ? state with { LastId = _lastId++ } : state, command, context);
    }

    private sealed class HastyQueue : JobQueue
    {
        protected override (Backlog, Job?) Apply(Backlog state, JobCommand command, ApplyContext context) =>
            base.Apply(state, command is Claim claim ? claim with { Duration = claim.Duration / 2 } : command, context);
    }

    private sealed class QueueFixture : StateMachineFixture
    {
        private readonly JobQueue _codec = new();

        public override IReadOnlyList<byte[]> MalformedCommands => [[], "no command"u8.ToArray()];

        public override IStateMachine Create() => new JobQueue();

        public override byte[] MakeCommand(ref DeterministicRandom random)
        {
            var dice = new Dice(random.NextUInt64());
            return _codec.Encode(dice.Pick(EnqueueOrClaim(dice), new Finish(dice.Pick("ada", "bob"), dice.Next(20))));
        }

        public override string ReadPublished(IStateMachine machine) => string.Join(' ', ((JobQueue)machine).State.Jobs);
    }
}
