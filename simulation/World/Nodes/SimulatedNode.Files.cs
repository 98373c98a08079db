using DEngine.Core.Snapshots;
using DEngine.Simulation.World.Disks;
using DEngine.Storage.Wal;

namespace DEngine.Simulation.World.Nodes;

/// <summary>How the process uses its files: what it syncs, and what it keeps open.</summary>
internal sealed partial class SimulatedNode
{
    private IDisposable[] _storages = [];

    private SyncChecker Syncs => Faults.Syncs ?? throw IsDown();

    private Holdings Holdings => _store!.Holdings;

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
