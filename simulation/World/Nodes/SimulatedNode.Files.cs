using DEngine.Core.Snapshots;
using DEngine.Simulation.Invariants.Saves;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World.Disks;
using DEngine.Storage.Wal;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.World.Nodes;

/// <summary>How the process uses its files: what it syncs, and what it keeps open.</summary>
internal sealed partial class SimulatedNode
{
    private readonly HashSet<string> _supersededSnapshots = [];
    private IDisposable[] _storages = [];
    private RetainedLogChecker? _retainedLog;

    private SyncChecker Syncs => Faults.Syncs ?? throw IsDown();

    private Holdings Holdings => _store!.Holdings;

    /// <summary>The disk has never been damaged or short of space, so the node has no reason to give up what it keeps for a recovery.</summary>
    private bool IsDiskAtEase => !IsRotten && !Faults.HasFailedRead && !_hasBeenTight && _plan.Disk.CapacityBytes == long.MaxValue;

    /// <summary>The caller disposes of it, so it is none of the node's holdings.</summary>
    public SnapshotCapture CaptureForBackup()
    {
        Holdings own = Holdings;
        _store!.Holdings = new Holdings(Id);
        SnapshotCapture capture = Running.Capture();
        _store.Holdings = own;
        return capture;
    }

    private void OnOpened(WriteAheadLog log, ISnapshotStorage snapshots)
    {
        _storages = [log, snapshots];
        Syncs.OnStarted();
        Holdings.OnStep(Disk.OpenFiles, Disk.DeletedAndOpen);
    }

    private void WatchSaves(bool hasLostSnapshot)
    {
        Faults.Cuts = new PowerCutChecker(Id, Disk, _hitPages, () => Node?.Raft.Snapshot.Last.Index ?? 0, _supersededSnapshots);
        Faults.Spares = new SpareChecker(Id, Disk, PageOptions.DeadBytesMin) { KeepsAll = hasLostSnapshot };
        _retainedLog = new RetainedLogChecker(
            Running.Raft, _plan.Node.Snapshots.RetainedEntries,
            () => IsWitness || !IsDiskAtEase || Faults.Struck.Any(step => step is DiskFaultStep { Fault: DiskFaultKind.Full }));
    }

    /// <summary>Every deletion follows a request, so a leader that the node knows only between two requests does not matter.</summary>
    private void OnSnapshotRequest(SnapshotRequest request)
    {
        if (request is SnapshotRequest.Store || Running.Raft is not { IsRecovering: true, Counts: false, Leader.IsNone: true }) Faults.Spares?.KeepsAll = false;
    }

    private void JudgeDiskStep()
    {
        Syncs.OnStep();
        Holdings.OnStep(Disk.OpenFiles, Disk.DeletedAndOpen);
    }

    /// <summary>As an embedded engine does when it stops: its process goes on.</summary>
    private void CloseFiles(bool isInOrder)
    {
        if (isInOrder && !Faults.HasRefused) Syncs.OnLogFinished();
        foreach (IDisposable storage in _storages) storage.Dispose();
        Holdings.OnClosed(Disk.OpenFiles);
    }
}
