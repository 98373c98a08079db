using DEngine.Core.Scrub;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.World.Nodes;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.World.Disks;

/// <summary>
/// Does the work of the production snapshot thread one step at a time, each with the disk's latency. A crash can occur between any two steps, or at any disk
/// operation within a step. The node receives each result after a delay, during which other events happen.
/// </summary>
internal sealed class SimulatedSnapshotWorker(SimulatedWorld world, RunPlan plan, SimulatedNode node)
{
    private readonly RandomStreams _streams = new(plan.Seed);
    private readonly Queue<SnapshotResult> _results = new();
    private SnapshotWork? _work;
    private bool _isAtStep;
    private long _steps;
    private TimeSpan _readsUntil;

    /// <summary>The time until which the disk hangs for snapshots.</summary>
    public TimeSpan HangsUntil { get; set; }

    /// <summary>Whether a snapshot of the node's own state is being written, or is about to be.</summary>
    public bool IsSaving { get; private set; }

    /// <summary>The snapshot that a leader is sending and that is not complete yet, or the default value if there is none.</summary>
    public SnapshotId Incoming { get; private set; }

    /// <summary>Whether a leader's snapshot is complete and durable, but the node has not been notified yet.</summary>
    public bool IsReceivedWhole => _results.Any(result => result is SnapshotResult.Received);

    /// <summary>Whether a snapshot, either the node's own or a leader's, is durable but the node has not been notified yet.</summary>
    public bool HasUnreportedSnapshot => _results.Any(result => result is SnapshotResult.Saved or SnapshotResult.Received);

    /// <summary>Whether the worker has nothing to do, and the node has received all results.</summary>
    public bool IsIdle => !_work!.HasWork && _results.Count == 0;

    /// <summary>
    /// The remaining duration of the last step's reads. That step has taken effect, but its result and the next step wait until its reads would have ended.
    /// </summary>
    private TimeSpan TimeOfReadsLeft => _readsUntil > world.Queue.Now ? _readsUntil - world.Queue.Now : TimeSpan.Zero;

    public void Start(SnapshotWork work)
    {
        Crash();
        _work = work;
        _isAtStep = false;
        ScheduleScrub();
    }

    /// <summary>Scrubs the next piece of the snapshots.</summary>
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
        IsSaving |= request is SaveRequest;
        if (request is SnapshotRequest.Store store) Incoming = store.Snapshot;
        _work!.Add(request);
        BeginStep();
    }

    /// <summary>Applies the step whose duration has elapsed.</summary>
    /// <returns>The result of the step, or null if it has none.</returns>
    public SnapshotResult? FinishStep()
    {
        try
        {
            _isAtStep = false;
            SnapshotResult? result = _work!.Step();
            _readsUntil = world.Queue.Now + (plan.Disk.ReadLatency * node.Faults.Reads.Count);
            IsSaving &= result is not (SnapshotResult.Saved or SnapshotResult.NotSaved);
            if (result is SnapshotResult.Received received && received.Snapshot == Incoming) Incoming = default;
            if (result is SnapshotResult.NotAgreed rejected && rejected.Snapshot == Incoming) Incoming = default;
            if (result is not null) Announce(result);
            BeginStep();
            return result;
        }
        catch (InvalidDataException wrong)
        {
            throw new ViolationException($"SNAP {node.Id} cannot read a snapshot although its checksums are valid: {wrong.Message}");
        }
        catch (IOException failure)
        {
            throw new SimulatedCrashException($"{node.Id} ends: {failure.Message}");
        }
    }

    /// <summary>Removes and returns the next result for the node.</summary>
    public SnapshotResult TakeResult() => _results.Dequeue();

    /// <summary>Discards all work, because the process has ended.</summary>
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
        DeterministicRandom random = _streams.Of(Concern.SnapshotLatency, node.Position, -_steps);
        // Delay the result, but not so much that a leader concludes that its disk hangs and repeatedly transfers leadership.
        TimeSpan longest = TimeSpan.FromTicks(Math.Min((plan.Network.DelayMax * 4).Ticks, (plan.Node.Raft.ElectionTimeoutMin / 4).Ticks));
        TimeSpan delay = random.Chance(0.5) ? TimeSpan.Zero : random.Between(TimeSpan.Zero, longest);
        world.Queue.After(TimeOfReadsLeft + delay, new SimulationEvent(EventKind.SnapshotResult, node.Position, node.IncarnationNumber));
    }

    private void ScheduleScrub()
    {
        if (_work!.NextScrubAt is { } next) world.Queue.At(next, new SimulationEvent(EventKind.SnapshotScrub, node.Position, node.IncarnationNumber));
    }

    private void BeginStep()
    {
        if (_isAtStep || !_work!.HasWork) return;
        _isAtStep = true;
        DeterministicRandom random = _streams.Of(Concern.SnapshotLatency, node.Position, ++_steps);
        TimeSpan latency = random.Between(plan.Disk.LatencyMin, plan.Disk.LatencyMax);
        world.Queue.After(TimeOfReadsLeft + latency, new SimulationEvent(EventKind.SnapshotStep, node.Position, node.IncarnationNumber));
    }
}
