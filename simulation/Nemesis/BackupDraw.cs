using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Drawing;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Nemesis;

/// <summary>When an operator takes a backup, and of which node. Where directories get mixed up, a backup may be restored into the running cluster.</summary>
internal sealed class BackupDraw(RunPlan plan, SimulatedWorld world)
{
    private const double Share = 0.15;
    private const int BackupsPerRun = 3;

    private readonly Draws _draws = new(plan.Seed);
    private long _ordinal;

    private bool MixesDirectories => plan.Faults.WeightOf(FaultKind.Directory) > 0;

    public void Begin()
    {
        DeterministicRandom random = _draws.Of(Concern.Backups);
        if (plan.Faults.TotalWeight > 0 && (MixesDirectories || random.Chance(Share))) ScheduleNext(ref random);
    }

    public void OnDue()
    {
        if (world.IsSettled) return;
        DeterministicRandom random = _draws.Of(Concern.Backups, ++_ordinal);
        ScheduleNext(ref random);

        // What a directory that has lost something gives is the harder question.
        SimulatedNode node = world.Nodes[(int)random.Next(plan.NodeCount)];
        SimulatedNode? hurt = Array.Find(world.Nodes.ToArray(), other => other.IsRotten || other.IsIncomplete || other.Node is null);
        bool isOfDirectory = random.Chance(0.6);
        world.Perform(new BackupStep(isOfDirectory && random.Chance(0.7) ? (hurt ?? node).Position : node.Position, isOfDirectory));

        bool mayRestore = MixesDirectories && world.Checker.CommittedMembership is not null && node is { HasOwnDirectory: true, IsWitness: false };
        if (mayRestore && world.MayWipe(node.Position))
            world.Perform(new RestoreStep(node.Position, IsFormed: random.Chance(0.4), random.Between(TimeSpan.FromMilliseconds(1), plan.Faults.DurationMax)));
    }

    private void ScheduleNext(ref DeterministicRandom random) =>
        world.Queue.FirstAfter(random.Between(new TimeSpan(1), plan.SafetyPhase * 2 / BackupsPerRun), new SimulationEvent(EventKind.BackupDue));
}
