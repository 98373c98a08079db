using DEngine.Protocol.Primitives;
using DEngine.Simulation.Oracle;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Invariants.Saves;

/// <summary>
/// A node keeps the checkpoints that a start falls back on, with all their pages (K7). They are needed only after damage to the newest one, which few runs
/// have, so this judges their deletion.
/// </summary>
/// <param name="node">For messages.</param>
/// <param name="disk">Of one process that has started.</param>
/// <param name="deadBytesMin">What the manual gives as 16 MiB.</param>
internal sealed class SpareChecker(NodeId node, SimulatedDisk disk, long deadBytesMin)
{
    private readonly HashSet<string> _deletedPages = [];
    private readonly List<SimulatedInode> _deletedSnapshots = [];

    /// <summary>This step has deleted a snapshot that startup could have loaded.</summary>
    private bool _hasDeletedFallback;

    /// <summary>The node has lost its snapshot, and has known no leader and accepted no loss since. Its files may be the last copy of the data.</summary>
    public bool KeepsAll { get; set; }

    /// <summary>The bytes that a node spends on what only older snapshots need (docs/internals/store.md).</summary>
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

    /// <summary>A step of the snapshots is over.</summary>
    /// <param name="owesOlder">The step has ended a checkpoint of a node that has room, and is to keep several.</param>
    public void OnStep(bool owesOlder)
    {
        if (_deletedPages.Count > 0) JudgeDeletedPages();
        if (owesOlder && _hasDeletedFallback) JudgeDeletedSnapshots();
        _deletedPages.Clear();
        _deletedSnapshots.Clear();
        _hasDeletedFallback = false;
    }

    /// <summary>
    /// After a failed directory sync, a power loss can bring back a deleted checkpoint without its pages, and a new page may reuse one of their numbers.
    /// Startup cannot load such a checkpoint, so the node need not keep it.
    /// </summary>
    private bool ExistedInThisStep(NamedPage page) =>
        _deletedPages.Contains(page.File) || (disk.Exists(page.File) && disk.InodeOf(page.File).Length == page.Bytes);

    /// <summary>A checkpoint that was set aside counts until a snapshot reaches as far, because the operator may put its missing page back.</summary>
    private void JudgeDeletedPages()
    {
        IReadOnlyList<string> names = disk.Shown();
        long newest = names.Where(CheckpointFile.IsSnapshot).Select(CheckpointFile.IndexOf).Append(0).Max();
        foreach (string name in names.Where(name => CheckpointFile.IsSnapshot(name) || (CheckpointFile.IsSetAside(name) && CheckpointFile.IndexOf(name) > newest)))
        {
            // The node cannot know which pages a damaged file names.
            if (disk.FlipsOf(name).Count > 0) continue;
            if (CheckpointFile.Read(disk, name).Pages.Select(page => page.File).FirstOrDefault(_deletedPages.Contains) is { } deleted)
                throw new ViolationException($"SPARE {node} keeps {name}, and has deleted its {deleted}");
        }
    }

    private void JudgeDeletedSnapshots()
    {
        IReadOnlyList<string> names = disk.Shown();
        if (names.Where(CheckpointFile.IsSnapshot).ToArray() is not [var only] || names.Any(CheckpointFile.IsSetAside)) return;
        CheckpointFile newest = CheckpointFile.Read(disk, only);

        // A checkpoint without pages is as whole as any snapshot.
        long freed = _deletedSnapshots.SelectMany(file => CheckpointFile.Read(file).Pages).Except(newest.Pages).Sum(page => page.Bytes)
            + _deletedSnapshots.Where(file => CheckpointFile.Read(file).Pages.Count == 0).Sum(file => file.Length);
        if (freed <= OlderBytesMax(newest, deadBytesMin))
            throw new ViolationException($"SPARE {node} has room, and keeps no checkpoint before {only}; that has freed only {freed} bytes");
    }
}
