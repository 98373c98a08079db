using DEngine.Core.Recovery;
using DEngine.Core.Stopping;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Administration;
using DEngine.Simulation.Scenarios.Steps;

namespace DEngine.Simulation.World.Nodes;

/// <summary>A stop in order, as the owner of the process asks for it: the same sequence as in production, and the same end of the log's work.</summary>
internal sealed partial class SimulatedNode : IStopView
{
    private StopSequence? _stop;
    private StopChecker? _stopChecker;
    private TimeSpan _stopBegan;
    private TimeSpan _stopDown;
    private bool _isStopHeldUp;
    private bool _ledAtStop;
    private long? _logBytesAtStop;

    /// <summary>It is stopping: it takes no new requests.</summary>
    public bool IsStopping => _stop is not null;

    /// <summary>Its loop has ended; only its disk is still at work.</summary>
    public bool HasLeftLoop { get; private set; }

    /// <summary>
    /// The process has stopped in order, and nothing has been written to the log since. A start that failed may have written to it.
    /// </summary>
    private bool IsAsStopped => _logBytesAtStop is { } bytes && CountLogBytes() <= bytes;

    bool IStopView.IsIdle => !_world.HasUnanswered(Position, Life);

    bool IStopView.IsConnected(NodeId peer) => _world.Nodes[(int)peer.Value - 1].Node is not null;

    private StopLimits StopLimits =>
        new(_plan.Node.Raft.ElectionTimeoutMin / 2, _plan.Node.Raft.ElectionTimeoutMin, _plan.Node.Raft.ElectionTimeoutMin * 5);

    /// <summary>The process is to stop, and to start again a while after that.</summary>
    public void BeginStop(TimeSpan down)
    {
        if (IsStopping) return;
        _stop = new StopSequence(Running, StopLimits, this);
        _stopChecker = new StopChecker(Running, StopLimits, this);
        _conduct!.Requests.IsStopping = true;
        _stopBegan = Now;
        _stopDown = down;
        _ledAtStop = IsLeader;
        _isStopHeldUp = _worker.HangsUntil > _world.Queue.Now;
        ScheduleStopPoll();
    }

    /// <summary>Whether what happens is for this life of its process: of one whose loop has ended only the disks are at work.</summary>
    public bool TakesIn(in SimulationEvent happened)
    {
        if (Node is null || (happened.Life >= 0 && happened.Life != Life)) return false;
        return !HasLeftLoop || happened.Kind is EventKind.DiskDone or EventKind.SnapshotStep;
    }

    /// <summary>Something that is due has to wait: the process stands still, or its disk hangs. A stop may take longer then.</summary>
    public void OnHeldUp() => _isStopHeldUp = true;

    public void OnStopPoll()
    {
        _conduct!.Begin(Now);
        bool isOver = _stopChecker!.Judge(_stop!.Step, Now);
        OnInput();
        if (!isOver)
        {
            ScheduleStopPoll();
            return;
        }

        HasLeftLoop = true;
        _worker.BeginStop();
    }

    /// <summary>Its log's work is over: the process ends.</summary>
    /// <returns>How long it stays down.</returns>
    public TimeSpan EndInOrder()
    {
        StopLimits limits = StopLimits;
        TimeSpan longest = limits.Drain + limits.HandOver + limits.Disk + (_plan.Disk.LatencyMax * 100);
        if (_plan.Clocks.IsBounded && !_isStopHeldUp && Now - _stopBegan > longest)
            throw new ViolationException($"STOP {Id} has taken {(Now - _stopBegan).TotalMilliseconds} ms to stop; {longest.TotalMilliseconds} are allowed");

        bool isInOrder = !Running.IsStorageFull && _worker.HasNotedEnd;
        if (!Running.IsStorageFull && Durable.IsWriting) throw new ViolationException($"STOP {Id} has had room, and has not written all that was submitted");
        if (isInOrder) _world.Contents.Add(Quantity.StopNotes);
        if (_ledAtStop && Running.Raft is { IsLeader: false, Leader.IsNone: false }) _world.Contents.Add(Quantity.StopHandOvers);
        CloseFiles(isInOrder);
        Crash(Unsynced.Stays);
        _logBytesAtStop = isInOrder ? CountLogBytes() : null;
        return _stopDown;
    }

    /// <summary>What a node finds that has stopped in order: nothing torn.</summary>
    private void JudgeStart(NodeRecovery recovery, bool wasAsStopped)
    {
        if (wasAsStopped && !IsRotten && recovery.Storage.TornBytes > 0)
            throw new ViolationException($"STOP {Id} has stopped in order, and finds {recovery.Storage.TornBytes} bytes that are torn");
        _logBytesAtStop = null;
    }

    private void ScheduleStopPoll() =>
        _world.Queue.After(_plan.Node.Raft.ElectionTimeoutMin / 50, new SimulationEvent(EventKind.StopPoll, Position, Life));
}
