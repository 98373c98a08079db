namespace DEngine.Storage.Tests.PropertyTests.LogWriting;

/// <summary>What one call of a log has asked of its disk, and what has come of it.</summary>
internal sealed class CallFacts
{
    /// <summary>Operations that change something.</summary>
    public int Changes { get; set; }

    public int Refusals { get; set; }

    /// <summary>The device has failed, or has refused a sync (D6).</summary>
    public bool HasFailed { get; set; }

    public bool HasCrashed { get; set; }

    public bool HasSegmentSyncFailed { get; set; }

    public bool IsCopyRefused { get; set; }

    public bool IsWritingNote { get; set; }

    public bool HasNoteFailed { get; set; }

    public int SegmentSyncs { get; set; }

    public int CopyWrites { get; set; }

    /// <summary>Writes over what the log has.</summary>
    public int Overwrites { get; set; }

    public int CacheDrops { get; set; }

    /// <summary>A name has changed since the directory was synced.</summary>
    public bool HasUnsyncedName { get; set; }

    public bool HasUnsyncedSegmentName { get; set; }

    /// <summary>The segment before the first one of the log has been removed, and the directory has not been synced since.</summary>
    public bool HasUnsyncedBreak { get; set; }
}
