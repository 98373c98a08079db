using DEngine.Core.StateMachine.Control;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Operators;

/// <summary>
/// The operator's steps for a database's long write. It cancels an endless one, and skips it if the votes do not arrive. While faults are injected, it also
/// cancels steps that would have ended, or have ended already.
/// </summary>
internal sealed class CancelingOperator(SimulatedWorld world, RunPlan plan)
{
    /// <summary>The operator's patience, in its decisions, which are an election timeout apart.</summary>
    private const int DecisionsBeforeCancel = 3, DecisionsBeforeSkip = 8;

    private DeterministicRandom _random = new RandomStreams(plan.Seed).Of(Concern.DatabaseThread, -2);
    private (long Index, int Decisions) _endless;
    private (long Id, int Decisions) _pending;

    /// <summary>Returns whether a replica has stopped the command that is being canceled, so that its message advises a skip.</summary>
    public static bool AwaitsSkip(MachineRecord record) =>
        record.Halts.Values.Any(halt => halt.Fault is { Kind: HaltKind.Canceled } fault && fault.Index == record.Cancellation?.Index);

    /// <summary>Returns the admin command to send to the leader now, or null if there is none.</summary>
    public MachineControl? Decide(SimulatedNode leader, string name, MachineRecord record)
    {
        if (record.Cancellation is { } pending)
        {
            _pending = (pending.Id, _pending.Id == pending.Id ? _pending.Decisions + 1 : 0);
            if (AwaitsSkip(record) && _pending.Decisions >= DecisionsBeforeSkip) return new MachineControl.Skip(name, pending.Index);
        }

        SimulatedNode[] nodes = Array.FindAll(world.Nodes.ToArray(), node => node is { Node: not null, HasForeignDirectory: false });
        long endless = nodes.Select(node => node.DatabaseThread!.EndlessIndex)
            .Where(index => index > record.Comparison.AgreedIndex && !record.Skipped.Contains(index.Value) && index != record.Cancellation?.Index).Min() ?? 0;
        _endless = (endless, _endless.Index == endless ? _endless.Decisions + 1 : 0);
        if (endless > 0 && _endless.Decisions >= DecisionsBeforeCancel && _endless.Decisions % DecisionsBeforeCancel == 0)
            return new MachineControl.Cancel(name, endless);
        if (world.IsSettled || plan.Application.SlowWritePercent == 0) return null;
        long? running = nodes[_random.Next(nodes.Length)].OwnReplica?.Backlog?.Running?.Index;
        return _random.Chance(running is null ? 0.03 : 0.4) ? new MachineControl.Cancel(name, running ?? leader.Node!.AppliedIndex - _random.Next(4)) : null;
    }
}
