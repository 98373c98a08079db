using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Scenarios.Effects;

/// <summary>
/// Fails a scenario in which a line has no effect, because such a scenario proves less than it claims. A line that acts immediately is checked immediately. A
/// line that waits for a frame, a disk job or a pass is checked at the end.
/// </summary>
internal sealed class EffectChecker
{
    private readonly Scenario _scenario;
    private readonly SimulatedWorld _world;
    private readonly ScenarioTally _tally;
    private readonly List<(int Line, Func<bool> HasHappened, string Reason)> _awaited = [];
    private readonly List<OngoingFault> _ongoingFaults = [];

    public EffectChecker(Scenario scenario, SimulatedWorld world, ScenarioTally tally)
    {
        (_scenario, _world, _tally) = (scenario, world, tally);
        RunScript happened = world.Recording = new RunScript();
        foreach ((int line, CrashNewLeaderStep crash) in scenario.CrashLines)
            Await(line, () => happened.NewLeaders.Contains(crash), $"n{crash.Node + 1} was not elected in term {crash.Term}");
        foreach ((int line, FrameName frame, FrameFate fate) in scenario.FateLines)
        {
            bool isOfClient = Math.Max(frame.From, frame.To) >= scenario.Plan.NodeCount;
            if (isOfClient && fate.Kind is FateKind.Copied or FateKind.Corrupted) Await(line, () => false, "a client's message can only be lost or postponed");
            else if (fate == new FrameFate(FateKind.Late)) Await(line, () => false, "the frame's delay is zero");
            else if (scenario.Script.Fates[frame] != fate) Await(line, () => false, "a later line names the same frame");
            else Await(line, () => happened.Fates.ContainsKey(frame), "no such frame was sent over an open link");
        }
    }

    /// <summary>Performs the step of a line.</summary>
    /// <exception cref="UnmetException">The step has no effect.</exception>
    public void Perform(int line, Step step)
    {
        Reject(line, Obstacles.FindForStep(step, _world));
        AwaitEffect(line, step);
        _ongoingFaults.RemoveAll(hindrance => hindrance.TryEnd());
        if (OngoingFault.Of(step, _world) is { } begun)
        {
            _ongoingFaults.Add(begun);
            Await(line, () => begun.HasHadEffect, begun.Reason);
        }

        long lastFrame = _tally.LastFrame;
        long corruption = CountCorruptions(step);
        _world.Perform(step);
        if (step is EchoStep or ForgeStep or SendStep)
        {
            if (_tally.LastFrame == lastFrame) Reject(line, $"no such frame was sent to n{step.Subject + 1}");
            AwaitArrival(line, [.. Enumerable.Range(1, (int)(_tally.LastFrame - lastFrame)).Select(i => lastFrame + i)]);
        }

        if (step is BitRotStep or BadSectorStep or DamageStep or PartLossStep or NamedDamageStep && CountCorruptions(step) == corruption)
            Reject(line, $"the disk of n{step.Subject + 1} has nothing there, or nothing that is known to be synced");
    }

    /// <summary>Ends the tracking of all ongoing faults, so that what 'finish' leaves broken does not count as the effect of an earlier line.</summary>
    public void OnFinish() => _ongoingFaults.ForEach(hindrance => hindrance.End());

    /// <summary>Fails the run if a reason is given why the line has no effect, unless the line is allowed to have none.</summary>
    public void Reject(int line, string? reason)
    {
        if (reason is not null && NeedsEffect(line)) throw new UnmetException(line, Explain(reason));
    }

    /// <summary>Registers an effect that must have happened by the end of the run. For a line that runs several times, one occurrence is enough.</summary>
    public void Await(int line, Func<bool> hasHappened, string reason)
    {
        if (NeedsEffect(line)) _awaited.Add((line, hasHappened, reason));
    }

    /// <summary>Returns the first line whose effect has not happened, or null if there is none.</summary>
    public (int Line, string Problem)? FindMissed()
    {
        HashSet<int> effective = [.. _awaited.Where(awaited => awaited.HasHappened()).Select(awaited => awaited.Line)];
        foreach ((int line, _, string reason) in _awaited.OrderBy(awaited => awaited.Line))
        {
            if (!effective.Contains(line)) return (line, Explain(reason));
        }

        return null;
    }

    private static string Explain(string reason) => $"this line has no effect: {reason} (write 'maybe' before it if that is intended)";

    private bool NeedsEffect(int line) => !_scenario.IsRecorded && !_scenario.OptionalLines.Contains(line);

    private long CountCorruptions(Step step) => step is NodeStep ofNode ? NodeOf(ofNode).CorruptionCount : 0;

    private SimulatedNode NodeOf(NodeStep step) => _world.Nodes[step.Node];

    private void AwaitEffect(int line, Step step)
    {
        switch (step)
        {
            case RuleStep rule:
                Await(line, () => _world.Network.Rules.WasApplied(rule), "no frame matched the rule");
                break;
            case ReleaseStep release:
                AwaitArrival(line, [.. _world.Network.Rules.HeldFor(release).Select(held => held.Id)]);
                break;
            case OperationStep operation:
                AwaitOperation(line, operation);
                break;
            case DiskFaultStep fault:
                Await(line, () => NodeOf(fault).Faults.Struck.Contains(fault), "the disk never performed that operation");
                break;
            case MisdirectStep write:
                Await(line, () => NodeOf(write).Faults.Struck.Contains(write), "no write occurred, or no later write recorded that it was synced");
                break;
            case CrashInPassStep crash:
                int incarnation = NodeOf(crash).IncarnationNumber;
                Await(line, () => NodeOf(crash).IncarnationsEndedInPass.Contains(incarnation), "the process never reached that effect");
                break;
            case ThreadReadStep read:
                Await(line, () => NodeOf(read).ReachedReads.Contains(read), "no pass reached that point");
                break;
            case WrongEffectStep wrong when NodeOf(wrong).Node is { AppliedIndex: var applied } process:
                Await(line, () => process.AppliedIndex > applied && _world.Divergence.WasWrong(NodeOf(wrong)), "the process applied no command after it");
                break;
            default:
                break;
        }
    }

    /// <summary>Requires the last operation of a line, and therefore all of them, to begin. Some time must also pass after it has begun.</summary>
    private void AwaitOperation(int line, OperationStep operation)
    {
        string reason = $"c{operation.Client} did not start all of the line's operations; add 'until c{operation.Client} done'";
        _awaited.RemoveAll(awaited => awaited.Line == line);
        Await(line, () => _tally.BegunAt.TryGetValue(operation, out TimeSpan at) && at < _world.Queue.Now, reason);
    }

    private void AwaitArrival(int line, long[] frames)
    {
        TimeSpan now = _world.Queue.Now;
        bool HasArrived(long frame) => _tally.ArrivedAt.TryGetValue(frame, out TimeSpan at) && at >= now;
        Await(line, () => frames.Any(HasArrived), "nothing arrived; the link was cut, the receiver was not running, or no time passed");
    }
}
