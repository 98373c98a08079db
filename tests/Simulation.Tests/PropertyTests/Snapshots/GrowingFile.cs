namespace DEngine.Simulation.Tests.PropertyTests.Snapshots;

/// <summary>A file that grows. It is synced once a portion, and a portion is begun only if there is room.</summary>
internal sealed class GrowingFile(TroubledDisk disk, long portionBytes, long length)
{
    private long _synced = length;

    public long Length { get; private set; } = length;

    /// <param name="bytes">What is written.</param>
    /// <param name="room">What must be free to begin a portion.</param>
    public bool TryAppend(long bytes, long room)
    {
        if (disk.Trouble == Trouble.NoRoomForBytes || (Length == _synced && disk.FreeBytes < room)) return false;
        Length += bytes;
        if (Length - _synced < portionBytes) return true;
        _synced = Length;
        disk.Syncs--;
        return true;
    }
}
