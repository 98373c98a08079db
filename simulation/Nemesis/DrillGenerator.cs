using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Nemesis;

/// <summary>Randomly decides in which runs an operator rehearses disaster recovery, and how. The drills are spread over the safety phase.</summary>
internal sealed class DrillGenerator(RunPlan plan, SimulatedWorld world)
{
    private const double Share = 0.03, ShareWithPages = 0.2, ShareWithDurableMachine = 0.3;
    private const int DrillsPerRun = 4;

    private readonly RandomStreams _streams = new(plan.Seed);
    private int _drills;

    private bool HasPages => plan.Pages.PageBytes > 0;

    private bool IsOn =>
        _streams.Of(Concern.Backups, -1).Chance(plan.Application.HasDurableMachine ? ShareWithDurableMachine : HasPages ? ShareWithPages : Share);

    public void AfterFault()
    {
        if (_drills == DrillsPerRun || world.Queue.Now < plan.SafetyPhase * (_drills + 1) / (DrillsPerRun + 1) || !IsOn) return;
        DeterministicRandom random = _streams.Of(Concern.Backups, -1, ++_drills);
        OfflineTool tool = random.Chance(HasPages ? 0.5 : 0.3) ? OfflineTool.Salvage : random.Chance(0.5) ? OfflineTool.Save : OfflineTool.Recover;
        DrillFault fault = random.Chance(tool == OfflineTool.Salvage ? 0.05 : 0.5) ? DrillFault.Nothing
            : plan.Application.HasDurableMachine && random.Chance(0.5) ? DrillFault.Machine
            : !HasPages || random.Chance(0.2) ? DrillFault.Log
            : random.Chance(0.2) ? DrillFault.Both : DrillFault.Pages;
        world.Perform(new DrillStep((int)random.Next(plan.NodeCount), tool, fault, random.Next(1_000_000)));
    }
}
