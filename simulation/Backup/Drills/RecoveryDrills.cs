using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Language;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Backups.Drills;

/// <summary>Performs the recovery drills of one run, and keeps their outcomes until the run ends.</summary>
internal sealed class RecoveryDrills(SimulatedWorld world, RunPlan plan)
{
    private readonly List<DrillOutcome> _outcomes = [];

    /// <summary>The outcomes of the drills that have saved something, in order.</summary>
    public IReadOnlyList<DrillOutcome> Outcomes => _outcomes;

    /// <summary>Returns the reason why a drill on the node's directory could not be checked, or null if there is no such reason.</summary>
    public string? FindObstacle(SimulatedNode node) =>
        node.IsWitness || !node.HasOwnDirectory || world.Divergence.WrongCount > 0 ? $"{node.Id} might not have the data of this cluster" : null;

    public void Perform(DrillStep step) => WithContext(step, () =>
    {
        if (FindObstacle(world.Nodes[step.Node]) is not null || new RecoveryDrill(world, plan, step).Run() is not { } outcome) return;
        _outcomes.Add(outcome);
        world.Contents.Add(Quantity.DirectoryBackups);
    });

    public void CheckAll() => _outcomes.ForEach(outcome => WithContext(outcome.Step, outcome.Check));

    private static void WithContext(DrillStep step, Action action)
    {
        try
        {
            action();
        }
        catch (ViolationException broken)
        {
            string what = broken.Message.StartsWith("BAK ", StringComparison.Ordinal) ? broken.Message[4..] : broken.Message;
            throw new ViolationException($"BAK {what} (in '{StepWriter.Write(step)}')", broken.InnerException);
        }
    }
}
