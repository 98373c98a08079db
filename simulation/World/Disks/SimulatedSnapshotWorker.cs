using DEngine.Core.Scrub;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Drawing;
using DEngine.Simulation.World.Nodes;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.World.Disks;

/// <summary>
/// Does what the snapshots' thread does in production, a step at a time, each with the time that the disk takes. A crash finds it between any two steps, or
/// within one at any operation of the disk. The node hears of what has been done a while later, and other things come in between.
/// </summary>
internal sealed class SimulatedSnapshotWorker(SimulatedWorld world, RunPlan plan, SimulatedNode node)
{
    private readonly Draws _draws = new(plan.Seed);
    private readonly Queue<SnapshotResult> _results = new();
    private SnapshotWork? _work;
    private bool _isAtStep;
    private long _steps;
    private TimeSpan _readsUntil;

    /// <summary>The disk does nothing for snapshots until then.</summary>
    public TimeSpan HangsUntil { get; set; }

    /// <summary>A snapshot of the node's own state is being written, or is about to be.</summary>
    public bool IsSaving { get; private set; }

    /// <summary>What a leader is sending and has not come whole; none: nothing.</summary>
    public SnapshotId Incoming { get; private set; }

    /// <summary>What a leader sent has come whole and is durable, and the node has not heard of it.</summary>
    public bool IsReceivedWhole => _results.Any(result => result is SnapshotResult.Received);

    /// <summary>A snapshot is durable, the node's own or a leader's, and the node has not heard of it.</summary>
    public bool HasUnheardSnapshot => _results.Any(result => result is SnapshotResult.Saved or SnapshotResult.Received);

    /// <summary>It has nothing to do, and the node has heard of everything.</summary>
    public bool IsIdle => !_work!.HasWork && _results.Count == 0;

    /// <summary>The last step has taken effect, but its result and the next step wait until its reads would have ended.</summary>
    private TimeSpan TimeOfReadsLeft => _readsUntil > world.Queue.Now ? _readsUntil - world.Queue.Now : TimeSpan.Zero;

    public void Start(SnapshotWork work)
    {
        Crash();
        _work = work;
        _isAtStep = false;
        ScheduleScrub();
    }

    /// <summary>Reads the next piece of the snapshots again.</summary>
    public ScrubStep Scrub()
    {
        try
        {
            ScrubStep step = _work!.Scrub(world.Queue.Now, out SnapshotResult? result);
            ScheduleScrub();
            if (result is not null) Announce(result);
            return step;
        }
        catch (IOException failure)
        {
            throw new SimulatedCrashException($"{node.Id} ends: {failure.Message}");
        }
    }

    public void Submit(SnapshotRequest request)
    {
        IsSaving |= request is SnapshotRequest.Save;
        if (request is SnapshotRequest.Store store) Incoming = store.Snapshot;
        _work!.Add(request);
        BeginStep();
    }

    /// <summary>The time of a step is over: now it takes effect.</summary>
    /// <returns>What it has come to, if to anything.</returns>
    public SnapshotResult? FinishStep()
    {
        try
        {
            _isAtStep = false;
            SnapshotResult? result = _work!.Step();
            _readsUntil = world.Queue.Now + (plan.Disk.ReadLatency * node.Faults.Reads.Count);
            IsSaving &= result is not (SnapshotResult.Saved or SnapshotResult.NotSaved);
            if (result is SnapshotResult.Received received && received.Snapshot == Incoming) Incoming = default;
            if (result is SnapshotResult.NotAgreed refused && refused.Snapshot == Incoming) Incoming = default;
            if (result is not null) Announce(result);
            BeginStep();
            return result;
        }
        catch (InvalidDataException wrong)
        {
            throw new ViolationException($"SNAP {node.Id} cannot read a snapshot although its checksums are right: {wrong.Message}");
        }
        catch (IOException failure)
        {
            throw new SimulatedCrashException($"{node.Id} ends: {failure.Message}");
        }
    }

    /// <summary>What the node hears of next.</summary>
    public SnapshotResult TakeResult() => _results.Dequeue();

    /// <summary>The process ends.</summary>
    public void Crash()
    {
        _work = null;
        _results.Clear();
        _readsUntil = TimeSpan.Zero;
        IsSaving = false;
        Incoming = default;
    }

    private void Announce(SnapshotResult result)
    {
        _results.Enqueue(result);
        DeterministicRandom random = _draws.Of(Concern.SnapshotLatency, node.Position, -_steps);
        // Late, but not so late that a leader takes its own disk for one that hangs, and hands over again and again.
        TimeSpan longest = TimeSpan.FromTicks(Math.Min((plan.Network.DelayMax * 4).Ticks, (plan.Node.Raft.ElectionTimeoutMin / 4).Ticks));
        TimeSpan delay = random.Chance(0.5) ? TimeSpan.Zero : random.Between(TimeSpan.Zero, longest);
        world.Queue.After(TimeOfReadsLeft + delay, new SimulationEvent(EventKind.SnapshotResult, node.Position, node.Life));
    }

    private void ScheduleScrub()
    {
        if (_work!.NextScrubAt is { } next) world.Queue.At(next, new SimulationEvent(EventKind.SnapshotScrub, node.Position, node.Life));
    }

    private void BeginStep()
    {
        if (_isAtStep || !_work!.HasWork) return;
        _isAtStep = true;
        DeterministicRandom random = _draws.Of(Concern.SnapshotLatency, node.Position, ++_steps);
        TimeSpan latency = random.Between(plan.Disk.LatencyMin, plan.Disk.LatencyMax);
        world.Queue.After(TimeOfReadsLeft + latency, new SimulationEvent(EventKind.SnapshotStep, node.Position, node.Life));
    }
}
