using DEngine.Core.Snapshots;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.World.Disks;

/// <summary>
/// Tracks the resources that one process has opened and not closed (S3). A run is too short for a leak to do harm, but a real server would run out of file
/// descriptors, or keep a deleted file or an old state alive.
/// </summary>
internal sealed class ResourceLeakChecker(NodeId node)
{
    /// <summary>The limit on open files. It is far more than the log and the snapshot work need at the same time, but a leak soon exceeds it.</summary>
    private const int FilesMax = 12;

    private readonly List<SnapshotBytes> _buffers = [];

    /// <summary>The number of undisposed state captures, and of states that were built from a snapshot but not installed.</summary>
    public int States { get; set; }

    /// <summary>Records a pooled array of snapshot bytes that is passed between the event loop and the disk.</summary>
    public void OnLent(SnapshotBytes bytes) => _buffers.Add(bytes);

    public void OnStep(int openFiles, string? deletedAndOpen)
    {
        if (deletedAndOpen is not null) throw new ViolationException($"LEAK {node} has deleted {deletedAndOpen} but keeps it open, so its space is not freed");
        if (openFiles > FilesMax) throw new ViolationException($"LEAK {node} has {openFiles} files open; {FilesMax} are needed at most");
    }

    /// <summary>Checks for leaks when no snapshot is being written or received, and the node has received all snapshot results.</summary>
    public void OnIdle()
    {
        if (States != 0) throw new ViolationException($"LEAK {node} has no snapshot work, but has not disposed of {States} captured or restored states");
        if (_buffers.Exists(bytes => bytes.Length > 0)) throw new ViolationException($"LEAK {node} has no snapshot work, but has not released a buffer");
        _buffers.Clear();
    }

    public void OnClosed(int openFiles)
    {
        if (openFiles > 0) throw new ViolationException($"LEAK {node} has closed its log and its snapshots, but has {openFiles} files open");
    }
}
