using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Core.Snapshots;

namespace DEngine.Runtime.EventLoop;

/// <summary>Limits of a <see cref="NodeLoop"/>.</summary>
internal sealed record NodeLoopOptions
{
    /// <summary>The maximum number of inbox items that one pass handles. It must be at least 1.</summary>
    public int PassItemsMax { get; init; } = 1000;

    /// <summary>The maximum number of items that wait for the loop. Beyond it, peers are slowed down and clients get the response Overloaded.</summary>
    public int InboxItemsMax { get; init; } = 32_768;

    /// <summary>The maximum size, in bytes, of the peers' frames that wait for the loop. The same limit applies separately to clients' commands.</summary>
    public long InboxBytesMax { get; init; } = 32L << 20;

    /// <summary>The number of complete snapshots that are kept. It must be at least 1.</summary>
    public int SnapshotsRetained { get; init; } = SnapshotWork.RetainCount;

    /// <summary>How much may be acknowledged before it is synced (memory-first persistence), or null if nothing may.</summary>
    public FlushLimits? Flush { get; init; }

    /// <summary>Whether the log's disk allows a file to be synced and written concurrently, which the disk contract does not require.</summary>
    internal bool SyncsInBackground { get; init; }

    /// <summary>How fast the data on disk is reread to detect corruption, or null to disable scrubbing.</summary>
    public ScrubLimits? Scrub { get; init; }

    /// <summary>Whether the loop reads its sockets itself, where the operating system allows it. Otherwise, thread pool tasks read them.</summary>
    internal bool PollsSockets { get; init; } = Environment.GetEnvironmentVariable("DENGINE_SOCKETS") != "portable";

    /// <summary>Whether the node's capacity for data is the part of the heap that the application does not use.</summary>
    internal bool SharesHeap { get; init; }

    /// <summary>How long a stop waits for the requests in progress before it responds to them with their current status.</summary>
    public TimeSpan StopDrain { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>How long a stopping leader waits for its successor.</summary>
    public TimeSpan HandOverTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>How long a stop waits for the disk.</summary>
    public TimeSpan DiskDrain { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long a stop waits, after it has waited for the disk, for the threads that use the disk. A thread that hangs is abandoned (see
    /// <see cref="NodeLoop.StorageReleased"/>).
    /// </summary>
    public TimeSpan ThreadsEnd { get; init; } = TimeSpan.FromSeconds(5);
}
