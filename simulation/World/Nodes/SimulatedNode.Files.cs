using DEngine.Core.Snapshots;
using DEngine.Simulation.Invariants.Saves;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World.Disks;
using DEngine.Storage.Wal;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.World.Nodes;

/// <summary>Checks how the process uses its files: what it syncs, and what it keeps open.</summary>
internal sealed partial class SimulatedNode
{
    private readonly HashSet<string> _supersededSnapshots = [];
    private IDisposable[] _storages = [];
    private RetainedLogChecker? _retainedLog;

    private SyncChecker Syncs => Faults.Syncs ?? throw IsDown();

    private ResourceLeakChecker Resources => _store!.Resources;

    /// <summary>Whether the disk has never been corrupted or short of space, so that the node has no reason to discard what it keeps for a recovery.</summary>
    private bool IsDiskHealthy => !IsCorrupted && !Faults.HasFailedRead && !_hasBeenLowOnSpace && _plan.Disk.CapacityBytes == long.MaxValue;

    /// <summary>Captures the state for a backup. The caller disposes of the capture, so it does not count among the node's open resources.</summary>
    public SnapshotCapture CaptureForBackup()
    {
        ResourceLeakChecker own = Resources;
        _store!.Resources = new ResourceLeakChecker(Id);
        SnapshotCapture capture = Running.Capture();
        _store.Resources = own;
        return capture;
    }

    private void OnOpened(WriteAheadLog log, ISnapshotStorage snapshots)
    {
        _storages = [log, snapshots];
        Syncs.OnStarted();
        Resources.OnStep(Disk.OpenFiles, Disk.DeletedAndOpen);
    }

    private void WatchSaves(bool hasLostSnapshot)
    {
        Faults.PowerCuts = new PowerCutChecker(Id, Disk, _corruptedPages, () => Node?.Raft.Snapshot.Last.Index ?? 0, _supersededSnapshots);
        Faults.FallbackChecker = new FallbackCheckpointChecker(Id, Disk, PageOptions.DeadBytesMin) { KeepsAll = hasLostSnapshot };
        _retainedLog = new RetainedLogChecker(
            Running.Raft, _plan.Node.Snapshots.RetainedEntries,
            () => IsWitness || !IsDiskHealthy || Faults.Struck.Any(step => step is DiskFaultStep { Fault: DiskFaultKind.Full }));
    }

    /// <summary>
    /// Tells the fallback checkpoint checker when the node may delete older checkpoints again. A node that lost a snapshot must keep them all while it is
    /// recovering and knows no leader. Checking this only on snapshot requests is enough, because every deletion follows a request.
    /// </summary>
    private void OnSnapshotRequest(SnapshotRequest request)
    {
        if (request is SnapshotRequest.Store || Running.Raft is not { IsRecovering: true, Counts: false, Leader.IsNone: true })
            Faults.FallbackChecker?.KeepsAll = false;
    }

    private void CheckDiskStep()
    {
        Syncs.OnStep();
        Resources.OnStep(Disk.OpenFiles, Disk.DeletedAndOpen);
    }

    /// <summary>Closes the node's files, as an embedded engine does when it stops while its process keeps running.</summary>
    private void CloseFiles(bool isCleanStop)
    {
        if (isCleanStop && !Faults.HasRejected) Syncs.OnLogFinished();
        foreach (IDisposable storage in _storages) storage.Dispose();
        Resources.OnClosed(Disk.OpenFiles);
    }
}
