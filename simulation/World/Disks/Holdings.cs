using DEngine.Core.Snapshots;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.World.Disks;

/// <summary>
/// What one process has opened and not closed (S3). A run is too short for a leak to hurt; a server runs out of descriptors by it, or keeps a deleted file
/// or an old state alive.
/// </summary>
internal sealed class Holdings(NodeId node)
{
    /// <summary>Far more than a log and the work on snapshots need at once; a leak passes it soon.</summary>
    private const int FilesMax = 12;

    private readonly List<SnapshotBytes> _buffers = [];

    /// <summary>Captures of the state, and states that are built from a snapshot and have not been taken over.</summary>
    public int States { get; set; }

    /// <summary>Bytes of a snapshot pass between the loop and the disk, in a pooled array.</summary>
    public void OnLent(SnapshotBytes bytes) => _buffers.Add(bytes);

    public void OnStep(int openFiles, string? deletedAndOpen)
    {
        if (deletedAndOpen is not null) throw new ViolationException($"LEAK {node} has deleted {deletedAndOpen} and keeps it open, so its room is not free");
        if (openFiles > FilesMax) throw new ViolationException($"LEAK {node} has {openFiles} files open; {FilesMax} are needed at most");
    }

    /// <summary>No snapshot is being written or received, and the node has heard of all that were.</summary>
    public void OnIdle()
    {
        if (States != 0) throw new ViolationException($"LEAK {node} has no work on snapshots, and has not disposed of {States} captured or restored states");
        if (_buffers.Exists(bytes => bytes.Length > 0)) throw new ViolationException($"LEAK {node} has no work on snapshots, and has not given a buffer back");
        _buffers.Clear();
    }

    public void OnClosed(int openFiles)
    {
        if (openFiles > 0) throw new ViolationException($"LEAK {node} has closed its log and its snapshots, and has {openFiles} files open");
    }
}
