using DEngine.Core.Recovery;
using DEngine.Core.Stopping;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Administration;
using DEngine.Simulation.Scenarios.Steps;

namespace DEngine.Simulation.World.Nodes;

/// <summary>
/// A graceful shutdown at the request of the process's owner. It uses the same sequence as production, and ends the log's work in the same way.
/// </summary>
internal sealed partial class SimulatedNode : IStopView
{
    private StopSequence? _stop;
    private HostStop? _hostStop;
    private StopChecker? _stopChecker;
    private TimeSpan _stopBegan;
    private TimeSpan _stopDown;
    private bool _isStopDelayed;
    private bool _ledAtStop;
    private long? _logBytesAtStop;

    /// <summary>Whether the node is shutting down, and accepts no new requests.</summary>
    public bool IsStopping => _stop is not null;

    /// <summary>Whether the node's event loop has ended, so that only its disk is still working.</summary>
    public bool HasLeftLoop { get; private set; }

    /// <summary>Whether the process has shut down gracefully, and nothing has been written to the log since. A failed startup may have written to it.</summary>
    private bool IsLogUnchangedSinceCleanStop => _logBytesAtStop is { } bytes && CountLogBytes() <= bytes;

    bool IStopView.IsIdle => !_world.HasPendingRequest(Position, IncarnationNumber);

    bool IStopView.IsConnected(NodeId peer) => _world.Nodes[(int)peer.Value - 1].Node is not null;

    private StopLimits StopLimits =>
        new(_plan.Node.Raft.ElectionTimeoutMin / 2, _plan.Node.Raft.ElectionTimeoutMin, _plan.Node.Raft.ElectionTimeoutMin * 5);

    /// <summary>Begins a graceful shutdown. The process restarts the given time after it has stopped.</summary>
    public void BeginStop(TimeSpan down)
    {
        if (IsStopping) return;
        _stop = new StopSequence(Running, StopLimits, this);
        _stopChecker = new StopChecker(Running, StopLimits, this);
        _hostStop = new HostStop(Running, _plan.Node.Raft.ElectionTimeoutMin * 5, () => _world.Archive!.Checker.LastRestorableIndex());
        _stopBegan = Now;
        _stopDown = down;
        _ledAtStop = IsLeader;
        _isStopDelayed = _worker.HangsUntil > _world.Queue.Now;
        ScheduleStopPoll();
    }

    /// <summary>
    /// Returns whether an event is for the current incarnation of the process. After the event loop has ended, only disk events are accepted.
    /// </summary>
    public bool Accepts(in SimulationEvent happened)
    {
        if (Node is null || (happened.IncarnationNumber >= 0 && happened.IncarnationNumber != IncarnationNumber)) return false;
        return !HasLeftLoop || happened.Kind is EventKind.DiskDone or EventKind.SnapshotStep;
    }

    /// <summary>Records that a scheduled event has to wait because the process is paused or its disk hangs. A shutdown may then take longer.</summary>
    public void OnDelayed() => _isStopDelayed = true;

    public void OnStopPoll()
    {
        _behavior!.Begin(Now);
        bool isOver = _hostStop!.Step(Now) && _stopChecker!.Check(_stop!.Step, Now);
        OnInput();
        if (!isOver)
        {
            ScheduleStopPoll();
            return;
        }

        HasLeftLoop = true;
        _worker.BeginStop();
    }

    /// <summary>Ends the process after its log's work has finished.</summary>
    /// <returns>How long the process stays down.</returns>
    public TimeSpan FinishGracefulStop()
    {
        StopLimits limits = StopLimits;
        TimeSpan longest = _hostStop!.Longest + limits.Drain + limits.HandOver + limits.Disk + (_plan.Disk.LatencyMax * 100);
        if (_plan.Clocks.IsBounded && !_isStopDelayed && Now - _stopBegan > longest)
            throw new ViolationException($"STOP {Id} has taken {(Now - _stopBegan).TotalMilliseconds} ms to stop; {longest.TotalMilliseconds} are allowed");

        bool isCleanStop = !Running.IsStorageFull && _worker.HasRecordedShutdown;
        if (!Running.IsStorageFull && Durable.IsWriting)
            throw new ViolationException($"STOP {Id} had free space, but has not written everything that was submitted");
        if (isCleanStop) _world.Contents.Add(Quantity.StopNotes);
        if (_ledAtStop && Running.Raft is { IsLeader: false, Leader.IsNone: false }) _world.Contents.Add(Quantity.StopHandOvers);
        CloseFiles(isCleanStop);
        Crash(Unsynced.Stays);
        _logBytesAtStop = isCleanStop ? CountLogBytes() : null;
        return _stopDown;
    }

    /// <summary>Checks that a node that shut down gracefully finds no torn writes at startup.</summary>
    private void CheckStartup(NodeRecovery recovery, bool wasAsStopped)
    {
        if (wasAsStopped && !IsCorrupted && recovery.Storage.TornBytes > 0)
            throw new ViolationException($"STOP {Id} has shut down cleanly, but finds {recovery.Storage.TornBytes} torn bytes");
        _logBytesAtStop = null;
    }

    private void ScheduleStopPoll() =>
        _world.Queue.After(_plan.Node.Raft.ElectionTimeoutMin / 50, new SimulationEvent(EventKind.StopPoll, Position, IncarnationNumber));
}
