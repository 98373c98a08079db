using System.Buffers;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;

namespace DEngine.Storage.Snapshots;

/// <summary>Writes chunks to an empty file in the snapshot format, and syncs them in portions. Not thread-safe.</summary>
/// <param name="file">The file. The caller keeps ownership of it.</param>
/// <param name="last">The log position to write in the header.</param>
/// <param name="level">The feature level to write in the header.</param>
/// <param name="portionBytes">See <see cref="SnapshotFiles.PortionBytes"/>.</param>
internal sealed class SnapshotOutput(IDiskFile file, LogPosition last, FeatureLevel level, long portionBytes)
{
    private readonly SnapshotEncoder _encoder = new(last, level);
    private readonly ArrayBufferWriter<byte> _chunk = new();
    private long _synced;

    /// <summary>The number of bytes written, including those of a write that failed.</summary>
    public long Bytes => _encoder.Bytes;

    /// <returns>True if this chunk completed a portion, and the file was synced.</returns>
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

    /// <summary>Writes the end marker and syncs the file, which must already have at least one chunk.</summary>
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
