using DEngine.Core.StateMachine.Control;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Machines.Threads;

/// <summary>Decides which of a database's commands and migrations are slow or endless. Such a step stays so on every replica, also after the faults.</summary>
internal sealed class CommandDurations(SimulatedWorld world, RunPlan plan)
{
    /// <summary>The command that a scenario sends for an endless one.</summary>
    public const byte EndlessCommand = (byte)'~';

    private const double EndlessShare = 0.3;

    private readonly Dictionary<LogPosition, TimeSpan?> _durations = [];

    /// <summary>Returns how long a step takes on a typical node, or null if it never ends.</summary>
    public TimeSpan? Of(in MachineStep step)
    {
        if (step.Bytes.Span is [EndlessCommand]) return null;
        if (_durations.TryGetValue(step.Position, out TimeSpan? known)) return known;
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.CommandDurations, step.Context.Term, step.Index);

        // A run has at most one migration.
        double chance = plan.Application.SlowWritePercent / 100.0 * (step.Kind == StepKind.Version ? 10 : 1);
        return _durations[step.Position] = world.IsSettled || !step.RunsCode || !random.Chance(chance) ? TimeSpan.Zero
            : random.Chance(EndlessShare) ? null
            : random.Between(TimeSpan.Zero, plan.Node.Raft.ElectionTimeoutMax * 4) / (1 << (int)random.Next(4));
    }
}
