using DEngine.Protocol.Primitives;
using DEngine.Simulation.Oracle;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Invariants.Saves;

/// <summary>
/// Checks that a power loss at any instant of a save or a page cleaning loses nothing (K5, K7). A random power loss rarely falls between the two operations
/// that matter, so this checks every possible outcome: each unsynced creation, rename and deletion may or may not have happened.
/// </summary>
/// <param name="node">The node's ID, for error messages.</param>
/// <param name="disk">The disk of one process that has started.</param>
/// <param name="hitPages">The pages that a fault has affected.</param>
/// <param name="snapshotIndex">Returns the last index of the snapshot on which the node's log depends, or 0 if there is none.</param>
/// <param name="superseded">The snapshots that were deleted while a newer one existed. The checker maintains this set, which must outlive the process.</param>
internal sealed class PowerCutChecker(NodeId node, SimulatedDisk disk, IReadOnlySet<long> hitPages, Func<long> snapshotIndex, ISet<string> superseded)
{
    private bool _hasChanged;

    /// <summary>
    /// Called before each disk operation. Only a sync eliminates possible outcomes, so checking just before a sync covers all instants since the previous one.
    /// </summary>
    public void Before(in DiskOperation operation)
    {
        if (operation.Kind is DiskOperationKind.Sync or DiskOperationKind.SyncDirectory) Check();
        _hasChanged |= operation.Kind is DiskOperationKind.Rename or DiskOperationKind.Delete
            && operation.File.StartsWith("snapshot", StringComparison.Ordinal) && disk.Exists(operation.File);
        if (operation.Kind == DiskOperationKind.Delete && CheckpointFile.IsSnapshot(operation.File) && disk.Exists(operation.File)) OnDeleting(operation.File);
    }

    /// <summary>
    /// Checks every possible outcome of a power loss now. A startup uses the newest snapshot that it finds, so each snapshot that could be the newest must be
    /// complete, and must reach the log.
    /// </summary>
    public void Check()
    {
        if (!_hasChanged) return;
        _hasChanged = false;
        List<SurvivingFile> files = disk.Survivors();
        List<SurvivingFile> snapshots = files.FindAll(file => CheckpointFile.IsSnapshot(file.Name) && !IsOutOfReach(file));
        long certain = snapshots.Where(file => file.IsNameCertain).Select(file => CheckpointFile.IndexOf(file.Name)).Append(0).Max();
        if (certain < snapshotIndex()) throw Lost($"with no snapshot beyond entry {certain}, although its log depends on one up to {snapshotIndex()}");

        // A failed sync may have undone the rename of a snapshot that was set aside. That snapshot was already corrupted.
        foreach (SurvivingFile newest in snapshots.Where(file => CheckpointFile.IndexOf(file.Name) >= certain && !CheckpointFile.IsSetAside(file.Inode.Name)))
        {
            if (!newest.Inode.IsDurable()) throw Lost($"with a part of {newest.Name}");
            CheckPages(newest, files);
        }
    }

    private void OnDeleting(string snapshot)
    {
        long index = CheckpointFile.IndexOf(snapshot);
        if (disk.Shown().Any(other => CheckpointFile.IsSnapshot(other) && CheckpointFile.IndexOf(other) > index)) superseded.Add(snapshot);
        else superseded.Remove(snapshot);
    }

    /// <summary>
    /// Returns true if a failed directory sync has lost the deletion of this superseded snapshot. The file is still on the device, but no process can see it,
    /// so none can delete it again or keep its pages. It becomes the newest snapshot only if the newer ones are corrupted or lost. The log must not depend on
    /// it.
    /// </summary>
    private bool IsOutOfReach(SurvivingFile snapshot) => snapshot.IsNameCertain && superseded.Contains(snapshot.Name) && !disk.Exists(snapshot.Name);

    private void CheckPages(SurvivingFile snapshot, List<SurvivingFile> files)
    {
        List<NamedPage> pages = CheckpointFile.Read(snapshot.Inode).Pages;
        if (pages.Count == 0) return;
        ILookup<string, SurvivingFile> byName = files.ToLookup(file => file.Name);
        foreach (NamedPage page in pages.Where(page => !hitPages.Contains(page.Number)))
        {
            IEnumerable<SurvivingFile> left = byName[page.File];
            if (!left.Any(file => file.IsNameCertain)) throw Lost($"with {snapshot.Name}, but without its {page.File}");
            if (left.Any(file => !file.Inode.IsDurable() || file.Inode.Length < page.Bytes))
                throw Lost($"with {snapshot.Name}, but with only a part of its {page.File}");
        }
    }

    private ViolationException Lost(string how) => new($"CUT a power loss now could leave {node} {how}");
}
