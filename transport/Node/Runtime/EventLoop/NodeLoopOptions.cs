using System.ComponentModel;
using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Core.Snapshots;

namespace DEngine.Runtime.EventLoop;

/// <summary>Limits of a <see cref="NodeLoop"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record NodeLoopOptions
{
    /// <summary>Most arrivals that one pass takes on; 1 and up.</summary>
    public int PassItemsMax { get; init; } = 1000;

    /// <summary>Most arrivals that wait for the loop; beyond it peers are slowed down and clients are answered Overloaded.</summary>
    public int InboxItemsMax { get; init; } = 32_768;

    /// <summary>Most bytes of peers' frames that wait for the loop, and as many of clients' commands.</summary>
    public long InboxBytesMax { get; init; } = 32L << 20;

    /// <summary>Whole snapshots that are kept; 1 and up.</summary>
    public int SnapshotsRetained { get; init; } = SnapshotWork.RetainCount;

    /// <summary>How much may be acknowledged before it is synced (memory-first persistence); null: nothing.</summary>
    public FlushLimits? Flush { get; init; }

    /// <summary>The log's disk allows a file to be synced and written at once, which the contract of a disk does not demand.</summary>
    internal bool SyncsInBackground { get; init; }

    /// <summary>How fast what is on disk is read again, to find damage; null: not at all.</summary>
    public ScrubLimits? Scrub { get; init; }

    /// <summary>Whether the loop reads its sockets itself, where the system allows it. Else tasks of the pool do.</summary>
    internal bool PollsSockets { get; init; } = Environment.GetEnvironmentVariable("DENGINE_SOCKETS") != "portable";

    /// <summary>Whether the node's room for data is what an application leaves of the heap.</summary>
    internal bool SharesHeap { get; init; }

    /// <summary>How long a stop waits for what is under way before it is answered as it stands.</summary>
    public TimeSpan StopDrain { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>How long a leader that stops waits for its successor.</summary>
    public TimeSpan HandOverTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>How long a stop waits for the disk.</summary>
    public TimeSpan DiskDrain { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long a stop waits after that for the threads that use the disk. One that hangs there is left behind (<see cref="NodeLoop.StorageReleased"/>).
    /// </summary>
    public TimeSpan ThreadsEnd { get; init; } = TimeSpan.FromSeconds(5);
}
