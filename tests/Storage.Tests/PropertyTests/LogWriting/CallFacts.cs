namespace DEngine.Storage.Tests.PropertyTests.LogWriting;

/// <summary>Records the disk operations that one method call on a write-ahead log has requested, and their outcomes.</summary>
internal sealed class CallFacts
{
    /// <summary>The number of operations that change the disk.</summary>
    public int Changes { get; set; }

    public int Rejections { get; set; }

    /// <summary>Whether the device has failed, or has rejected a sync (D6).</summary>
    public bool HasFailed { get; set; }

    public bool HasCrashed { get; set; }

    public bool HasSegmentSyncFailed { get; set; }

    public bool IsHardStateWriteRejected { get; set; }

    public bool IsWritingLossMarker { get; set; }

    public bool HasLossMarkerFailed { get; set; }

    public int SegmentSyncs { get; set; }

    public int HardStateWrites { get; set; }

    /// <summary>The number of writes over existing content of the log.</summary>
    public int Overwrites { get; set; }

    public int CacheDrops { get; set; }

    /// <summary>Whether a file name has changed since the directory was synced.</summary>
    public bool HasUnsyncedName { get; set; }

    public bool HasUnsyncedSegmentName { get; set; }

    /// <summary>
    /// Whether the segment before the log's first one has been removed, and the directory has not been synced since. Until that sync, a power loss
    /// may restore the segment, and so join older dropped segments to the log again.
    /// </summary>
    public bool HasUnsyncedBreak { get; set; }
}
