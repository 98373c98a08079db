using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World.Nodes;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.World.Disks;

/// <summary>
/// Drives a node's <see cref="LogWork"/> as the disk thread does in production: one step at a time. A step is one round of writing and syncing the log,
/// and takes simulated time. A crash can interrupt it anywhere.
/// </summary>
internal sealed class SimulatedDiskWorker(SimulatedWorld world, RunPlan plan, SimulatedNode node, DiskFaults faults)
{
    /// <summary>The factor by which a stalled step takes longer.</summary>
    public const int StallFactor = 10;

    /// <summary>The maximum duration of a background sync, as a multiple of a step's duration.</summary>
    public const int SyncFactorMax = 4;

    private readonly RandomStreams _streams = new(plan.Seed);
    private readonly List<PersistBatch> _submitted = [];
    private LogWork? _work;
    private WatchedLog? _log;
    private TimeSpan? _wakeAt;
    private bool _isAtStep;
    private bool _isStopping;
    private long _steps;
    private long _syncs;

    /// <summary>The time until which the disk hangs for the log.</summary>
    public TimeSpan HangsUntil { get; set; }

    /// <summary>The first index of the log according to the latest drop, or 0 if nothing has been dropped since startup.</summary>
    public long DroppedBefore => _work!.DroppedBefore;

    /// <summary>The true time since which written data has been unsynced, or null if everything is synced.</summary>
    public TimeSpan? UnsyncedSince { get; private set; }

    /// <summary>Whether a step is in progress, or submitted batches are waiting to be written.</summary>
    public bool IsBusy => _isAtStep || _work is { Waiting: > 0 };

    /// <summary>Returns the number of batches that the log worker has accepted and not completely written.</summary>
    public int CountWaiting() => _work!.Waiting;

    public void Start(WatchedLog log)
    {
        _log = log;
        _work = new LogWork(
            _log,
            new LogWorkOptions
            {
                Flush = plan.Disk.Flush,
                Scrub = plan.Disk.Scrub,
                FullRetryInterval = plan.Node.Raft.ElectionTimeoutMin / 4,
                WriteBytesMax = plan.Disk.WriteBytesMax,
                RoomLookBytes = 1,
            },
            world.Queue.Now)
        {
            SyncThread = new SimulatedSyncThread(() => world.Queue.Now, DrawSyncTime),
        };
        UnsyncedSince = null;
        ScheduleScrub();
    }

    /// <summary>
    /// Scrubs the next piece of the log. This happens between two steps or before the step in progress, because a step takes effect only when it ends.
    /// </summary>
    public ScrubStep Scrub()
    {
        try
        {
            ScrubStep step = _work!.Scrub(world.Queue.Now);
            ScheduleScrub();
            return step;
        }
        catch (IOException failure)
        {
            throw new SimulatedCrashException($"{node.Id} ends: {failure.Message}");
        }
    }

    /// <summary>Whether all submitted work has been done, as far as disk space allowed, and the log has been shut down gracefully.</summary>
    public bool IsFinished { get; private set; }

    /// <summary>Whether there was enough disk space for the record that marks the graceful shutdown.</summary>
    public bool HasRecordedShutdown { get; private set; }

    /// <summary>Begins a graceful shutdown. Nothing more may be submitted.</summary>
    public void BeginStop()
    {
        _isStopping = true;
        if (!_isAtStep) Begin();
    }

    public void Submit(PersistBatch batch)
    {
        _submitted.Add(batch);
        if (!_isAtStep) Begin();
    }

    /// <summary>Handles the wake-up that the log worker requested.</summary>
    public void OnWake()
    {
        if (_wakeAt <= world.Queue.Now) _wakeAt = null;
        if (!_isAtStep) Begin();
    }

    /// <summary>Applies the step whose duration has elapsed. Returns the ticket up to which everything may be acknowledged, or 0 if there is none.</summary>
    public long FinishStep()
    {
        _isAtStep = false;
        LogStep step;
        try
        {
            step = DoStep();
        }
        catch (IOException failure)
        {
            // As in production: it is unknown whether anything is durable from here on, so the process ends.
            throw new SimulatedCrashException($"{node.Id} ends: {failure.Message}");
        }

        // As in production, the acknowledgement comes before the next step takes effect, so a crash can occur between them.
        if (!IsFinished) Begin();
        return step.Ticket;
    }

    /// <summary>Handles a crash of the process. A step that was in progress may have been performed to any extent.</summary>
    public void Crash(int incarnation)
    {
        DeterministicRandom random = _streams.Of(Concern.DiskAtCrash, node.Position, incarnation);
        if (_isAtStep && HangsUntil <= world.Queue.Now && random.Chance(0.7)) DoPartOfStep(ref random);
        _submitted.Clear();
        _isAtStep = false;
        _isStopping = false;
        IsFinished = false;
        _wakeAt = null;
        _work = null;
        _log = null;
    }

    private LogStep DoStep()
    {
        if (!_log!.IsDirty) faults.BeginGroup();
        _log.Groups.BeginStep(world.Queue.Now);
        if (_work!.IsOver)
        {
            HasRecordedShutdown = _work.Finish();
            IsFinished = true;
            return default;
        }

        LogStep step = _work.Step(world.Queue.Now);
        if (step.Refused) _log.Order.OnRejected();
        _log.Groups.EndStep(_work);

        node.SetStorageFull(_work.IsFull);
        node.OnFreeSpace(_work.FreeBytes);
        if (step.Synced) UnsyncedSince = null;
        UnsyncedSince = _log.IsDirty ? UnsyncedSince ?? world.Queue.Now : null;
        if (step.Ticket > 0 && plan.Disk.Flush is { } limits && _log.UnsyncedEntries >= limits.BufferedEntriesMax)
            throw new ViolationException(
                $"LIM {node.Id} has acknowledged {_log.UnsyncedEntries} entries that are not synced; fewer than {limits.BufferedEntriesMax} are allowed");
        if (step.Ticket > 0 && (plan.Disk.Flush is null || _log.HasUnsyncedPromise) && _log.IsDirty)
            throw new ViolationException($"DUR {node.Id} may acknowledge ticket {step.Ticket}, but not everything that was written is synced");
        if (step.Ticket > 0 && _log.IsDirty) world.Contents.Add(Quantity.UnsyncedWrites);
        if (!_log.IsDirty && !step.Refused) faults.EndGroup();
        return step;
    }

    private void Begin()
    {
        foreach (PersistBatch batch in _submitted)
        {
            _log!.Order.OnSubmitted(batch);
            _log.Groups.OnSubmitted(batch);
            _work!.Add(batch);
        }

        _submitted.Clear();
        if (_isStopping) _work!.BeginStop(node.Node!.SettledIndex);
        if (!_work!.IsOver && !_work.IsDue(world.Queue.Now))
        {
            WakeLater();
            return;
        }

        _isAtStep = true;
        DeterministicRandom random = _streams.Of(Concern.DiskLatency, node.Position, ++_steps);
        TimeSpan latency = random.Between(plan.Disk.LatencyMin, plan.Disk.LatencyMax);
        if (random.Chance(plan.Disk.Stall)) latency *= StallFactor;
        world.Queue.After(latency, new SimulationEvent(EventKind.DiskDone, node.Position, node.IncarnationNumber));
    }

    private (TimeSpan DoneAt, bool IsEarly) DrawSyncTime()
    {
        DeterministicRandom random = _streams.Of(Concern.BackgroundSync, node.Position, ++_syncs);
        TimeSpan doneAt = world.Queue.Now + (random.Between(plan.Disk.LatencyMin, plan.Disk.LatencyMax) * (1 + random.Next(SyncFactorMax)));
        world.Queue.At(doneAt, new SimulationEvent(EventKind.FlushDue, node.Position, node.IncarnationNumber));
        return (doneAt, random.Chance(0.5));
    }

    private void WakeLater()
    {
        if (_work!.NextAt is not { } next || next >= _wakeAt) return;
        _wakeAt = next;
        world.Queue.At(next, new SimulationEvent(EventKind.FlushDue, node.Position, node.IncarnationNumber));
    }

    private void ScheduleScrub()
    {
        if (_work!.NextScrubAt is { } next) world.Queue.At(next, new SimulationEvent(EventKind.LogScrub, node.Position, node.IncarnationNumber));
    }

    private void DoPartOfStep(ref DeterministicRandom random)
    {
        faults.Disarm();
        DiskFaultKind kind = DiskFaultKind.CrashBefore + (byte)random.Next(3);
        faults.Arm(new DiskFaultStep(node.Position, kind, null, (int)random.Between(1, 6), (int)random.Next(1 << 20), TimeSpan.Zero));
        _log!.Groups.BeginStep(world.Queue.Now);
        try
        {
            if (_work!.IsOver) _work.Finish();
            else _work.Step(world.Queue.Now);
        }
        catch (SimulatedCrashException)
        {
            // The process crashed at this point of the step.
        }
        catch (IOException)
        {
            // The process ended because the log had already failed during the scrub.
        }

        faults.Disarm();
    }
}
