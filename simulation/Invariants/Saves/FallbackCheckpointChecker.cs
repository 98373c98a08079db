using DEngine.Protocol.Primitives;
using DEngine.Simulation.Oracle;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Invariants.Saves;

/// <summary>
/// Checks that a node keeps the checkpoints that a startup can fall back on, with all their pages (K7). They are needed only after the newest one is corrupted,
/// which happens in few runs, so this checks their deletion instead.
/// </summary>
/// <param name="node">The node's ID, for error messages.</param>
/// <param name="disk">The disk of one process that has started.</param>
/// <param name="deadBytesMin">The minimum number of bytes that older checkpoints may use, which the manual gives as 16 MiB.</param>
internal sealed class FallbackCheckpointChecker(NodeId node, SimulatedDisk disk, long deadBytesMin)
{
    private readonly HashSet<string> _deletedPages = [];
    private readonly List<SimulatedInode> _deletedSnapshots = [];

    /// <summary>Whether the current step has deleted a snapshot that a startup could have loaded.</summary>
    private bool _hasDeletedFallback;

    /// <summary>
    /// Whether the node must keep all its files. This is the case if it has lost its snapshot, and has since known no leader and accepted no loss, because its
    /// files may be the last copy of the data.
    /// </summary>
    public bool KeepsAll { get; set; }

    /// <summary>Returns the maximum number of bytes that a node spends on data that only older snapshots need (docs/internals/store.md).</summary>
    public static long OlderBytesMax(CheckpointFile newest, long deadBytesMin) => Math.Max(deadBytesMin, newest.PageBytes / 8);

    public void Before(in DiskOperation operation)
    {
        if (operation.Kind != DiskOperationKind.Delete || !disk.Exists(operation.File)) return;
        if (KeepsAll && (CheckpointFile.IsPage(operation.File) || CheckpointFile.IsSnapshot(operation.File) || CheckpointFile.IsSetAside(operation.File)))
            throw new ViolationException($"SPARE {node} has lost its snapshot, and deletes {operation.File} before it knows a leader");
        if (CheckpointFile.IsPage(operation.File)) _deletedPages.Add(operation.File);
        if (!CheckpointFile.IsSnapshot(operation.File)) return;
        _deletedSnapshots.Add(disk.InodeOf(operation.File));
        _hasDeletedFallback |= CheckpointFile.Read(disk, operation.File).Pages.TrueForAll(ExistedInThisStep);
    }

    /// <summary>Checks the deletions of a snapshot step that has just ended.</summary>
    /// <param name="mustKeepOlder">Whether the step completed a checkpoint on a node that has free space and is configured to keep several checkpoints.</param>
    public void OnStep(bool mustKeepOlder)
    {
        if (_deletedPages.Count > 0) CheckDeletedPages();
        if (mustKeepOlder && _hasDeletedFallback) CheckDeletedSnapshots();
        _deletedPages.Clear();
        _deletedSnapshots.Clear();
        _hasDeletedFallback = false;
    }

    /// <summary>
    /// Returns true if a checkpoint's page is on the disk with the right length, or was deleted only in this step. After a failed directory sync, a power
    /// loss can bring back a deleted checkpoint without its pages, and a new page may reuse one of their numbers. Startup cannot load such a checkpoint,
    /// so the node need not keep it.
    /// </summary>
    private bool ExistedInThisStep(NamedPage page) =>
        _deletedPages.Contains(page.File) || (disk.Exists(page.File) && disk.InodeOf(page.File).Length == page.Bytes);

    /// <summary>
    /// Checks that no remaining checkpoint refers to a deleted page. A checkpoint that was set aside counts until a snapshot reaches the same index, because
    /// the operator may put its missing page back.
    /// </summary>
    private void CheckDeletedPages()
    {
        IReadOnlyList<string> names = disk.Shown();
        long newest = names.Where(CheckpointFile.IsSnapshot).Select(CheckpointFile.IndexOf).Append(0).Max();
        foreach (string name in names.Where(
            name => CheckpointFile.IsSnapshot(name) || (CheckpointFile.IsSetAside(name) && CheckpointFile.IndexOf(name) > newest)))
        {
            // The node cannot know which pages a corrupted file refers to.
            if (disk.FlipsOf(name).Count > 0) continue;
            if (CheckpointFile.Read(disk, name).Pages.Select(page => page.File).FirstOrDefault(_deletedPages.Contains) is { } deleted)
                throw new ViolationException($"SPARE {node} keeps {name}, but has deleted its {deleted}");
        }
    }

    private void CheckDeletedSnapshots()
    {
        IReadOnlyList<string> names = disk.Shown();
        if (names.Where(CheckpointFile.IsSnapshot).ToArray() is not [var only] || names.Any(CheckpointFile.IsSetAside)) return;
        CheckpointFile newest = CheckpointFile.Read(disk, only);

        // A checkpoint without pages is self-contained, like any snapshot.
        long freed = _deletedSnapshots.SelectMany(file => CheckpointFile.Read(file).Pages).Except(newest.Pages).Sum(page => page.Bytes)
            + _deletedSnapshots.Where(file => CheckpointFile.Read(file).Pages.Count == 0).Sum(file => file.Length);
        if (freed <= OlderBytesMax(newest, deadBytesMin))
            throw new ViolationException($"SPARE {node} has free space, but keeps no checkpoint before {only}; that has freed only {freed} bytes");
    }
}
