using System.Buffers;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;

namespace DEngine.Storage.Snapshots;

/// <summary>Writes chunks to an empty file in the format of a snapshot, and syncs them in portions. One thread.</summary>
/// <param name="file">Stays the caller's.</param>
/// <param name="last">For the header.</param>
/// <param name="level">For the header.</param>
/// <param name="portionBytes">See <see cref="SnapshotFiles.PortionBytes"/>.</param>
internal sealed class SnapshotOutput(IDiskFile file, LogPosition last, FeatureLevel level, long portionBytes)
{
    private readonly SnapshotEncoder _encoder = new(last, level);
    private readonly ArrayBufferWriter<byte> _chunk = new();
    private long _synced;

    /// <summary>Includes those of a write that has failed.</summary>
    public long Bytes => _encoder.Bytes;

    /// <returns>Whether this chunk has ended a portion.</returns>
    public bool Write(SnapshotSection section, ReadOnlySpan<byte> piece)
    {
        if (Bytes == 0) _encoder.Begin(_chunk);
        _encoder.Write(_chunk, section, piece);
        Flush();
        if (Bytes - _synced < portionBytes) return false;
        SnapshotFiles.Sync(file);
        _synced = Bytes;
        return true;
    }

    /// <summary>Ends the file, which has at least one chunk. Its content is durable on return.</summary>
    public SnapshotId Finish()
    {
        _encoder.End(_chunk);
        Flush();
        SnapshotFiles.Sync(file);
        return _encoder.Id;
    }

    private void Flush()
    {
        file.Write(Bytes - _chunk.WrittenCount, _chunk.WrittenSpan);
        _chunk.ResetWrittenCount();
    }
}
