using DEngine.Core.Snapshots;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.World.Disks;

/// <summary>
/// Checks how much one step of snapshot work reads for a peer. In most runs, reading takes no simulated time. On a real disk, a step that reads a large
/// snapshot takes so long that the leader concludes that its disk has failed.
/// </summary>
internal sealed class StepReads
{
    /// <summary>The allowance for reading the header and the end of a file when it is opened.</summary>
    private const int OpeningBytes = 128;

    private long _bytes;
    private int _longest;

    /// <summary>The number of reads since the step began.</summary>
    public int Count { get; private set; }

    public void BeginStep() => (_bytes, _longest, Count) = (0, 0, 0);

    public void Before(in DiskOperation operation)
    {
        if (operation.Kind == DiskOperationKind.Read) (_bytes, _longest, Count) = (_bytes + operation.Length, Math.Max(_longest, operation.Length), Count + 1);
    }

    /// <summary>
    /// Checks how many bytes the step read. In addition to the bytes that it sends, a step may verify one portion (the configured amount of snapshot data
    /// per step) and the sent bytes, and may continue to the end of a chunk. The allowance for verifying is doubled, because a chunk's header is read twice
    /// and a chunk may consist of nothing else.
    /// </summary>
    public void EndStep(NodeId node, SnapshotResult? result, long portionBytes)
    {
        int sent = result is SnapshotResult.BytesRead read ? read.Bytes.Length : 0;
        if (sent == 0 && result is not SnapshotResult.ReadGoesOn) return;
        if (_bytes > sent + (2 * (portionBytes + sent)) + _longest + OpeningBytes)
            throw new ViolationException($"COST {node} reads {_bytes} bytes of a snapshot in one step to send {sent}; a portion has {portionBytes}");
    }
}
