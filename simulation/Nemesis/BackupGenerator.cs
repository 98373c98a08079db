using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Nemesis;

/// <summary>
/// Randomly decides when an operator takes a backup, and of which node. In runs that mix up directories, a backup may be restored into the running cluster.
/// </summary>
internal sealed class BackupGenerator(RunPlan plan, SimulatedWorld world)
{
    private const double Share = 0.15;
    private const int BackupsPerRun = 3;

    private readonly RandomStreams _streams = new(plan.Seed);
    private readonly DrillGenerator _drills = new(plan, world);
    private long _ordinal;
    private long _faults;
    private int _leftAfterFaults;
    private int _leftOfLagging = 2;

    private bool MixesDirectories => plan.Faults.WeightOf(FaultKind.Directory) > 0;

    /// <summary>
    /// Whether the service makes external calls and has only one release. Such runs take backups, because a restore is what makes a service repeat a call with
    /// another key.
    /// </summary>
    private bool MakesExternalCalls => plan.Machine is { Responders.IsEmpty: false, CreateOld: null };

    /// <summary>A node whose database's thread has unfinished steps. That lasts so briefly that a backup at a random time rarely meets it.</summary>
    private SimulatedNode? Lagging => Array.Find(
        world.Nodes.ToArray(),
        node => node.OwnReplica is { IsRunning: true, Backlog.Count: > 0 } && world.Backups.FindObstacle(node, isOfDirectory: false) is null);

    public void Begin()
    {
        DeterministicRandom random = _streams.Of(Concern.Backups);
        if (plan.Faults.TotalWeight == 0 || !(MixesDirectories || MakesExternalCalls || plan.Application.HasDatabaseThread || random.Chance(Share))) return;
        _leftAfterFaults = 2;
        ScheduleNext(ref random);
    }

    /// <summary>
    /// Performs a drill that is due, and backs up a lagging database. Sometimes backs up a directory that has just lost data, before a startup has seen it.
    /// </summary>
    public void AfterFault()
    {
        _drills.AfterFault();
        if (plan.Application.HasDatabaseThread && _leftOfLagging > 0 && Lagging is { } lagging)
        {
            _leftOfLagging--;
            world.Perform(new BackupStep(lagging.Position, IsOfDirectory: false));
        }

        if (_leftAfterFaults == 0) return;
        DeterministicRandom random = _streams.Of(Concern.Backups, 0, ++_faults);
        if (!random.Chance(0.3) || Array.Find(world.Nodes.ToArray(), node => node is { Node: null, IsMissingAcknowledgedData: true }) is not { } corrupted)
            return;
        _leftAfterFaults--;
        world.Perform(new BackupStep(corrupted.Position, IsOfDirectory: true));
    }

    public void OnDue()
    {
        if (world.IsSettled) return;
        DeterministicRandom random = _streams.Of(Concern.Backups, ++_ordinal);
        ScheduleNext(ref random);

        SimulatedNode node = world.Nodes[(int)random.Next(plan.NodeCount)];
        SimulatedNode? lagging = Lagging;
        world.Perform(new BackupStep((lagging ?? node).Position, IsOfDirectory: lagging is null && random.Chance(0.4)));

        bool mayRestore = MixesDirectories && world.Checker.CommittedMembership is not null && node is { HasOwnDirectory: true, IsWitness: false };
        if (mayRestore && world.MayWipe(node.Position))
            world.Perform(new RestoreStep(node.Position, IsFormed: random.Chance(0.4), random.Between(TimeSpan.FromMilliseconds(1), plan.Faults.DurationMax)));
    }

    private void ScheduleNext(ref DeterministicRandom random) =>
        world.Queue.FirstAfter(random.Between(new TimeSpan(1), plan.SafetyPhase * 2 / BackupsPerRun), new SimulationEvent(EventKind.BackupDue));
}
