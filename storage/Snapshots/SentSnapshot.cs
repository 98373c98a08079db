using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Storage.Disk;

namespace DEngine.Storage.Snapshots;

/// <summary>
/// A snapshot that is being read for peers. Damaged bytes are not sent: the checksums are followed from the front up to the end of what is asked for, and anew
/// whenever a peer begins with it. One thread: the snapshots'.
/// </summary>
internal sealed class SentSnapshot(IDiskFile file, SnapshotId id) : IDisposable
{
    private readonly SnapshotReader _reader = Open(file, id);

    public SnapshotId Id => id;

    /// <summary>Everything before this offset is as it was written.</summary>
    public long Sound => _reader.Sound;

    public SnapshotMark Mark => _reader.Mark;

    public void GoOnFrom(SnapshotMark mark) => _reader.GoOnFrom(mark);

    /// <returns>Bytes read; -1 when they, or what precedes them, are not what was written.</returns>
    public int Read(long offset, Span<byte> bytes)
    {
        try
        {
            if (offset == 0 && _reader.Sound > SnapshotFormat.HeaderBytes) _reader.Rewind();
            int count = file.Read(offset, bytes);
            return TryCheckBefore(offset + count) ? count : -1;
        }
        catch (Exception error) when (ReadFailure.Is(error))
        {
            throw ReadFailure.Of(SnapshotName.Of(id.Last), error);
        }
    }

    /// <summary>Follows the checksums up to an offset; false when something before it is not what was written.</summary>
    public bool TryCheckBefore(long end)
    {
        try
        {
            while (_reader.Sound < end && _reader.TryRead(out _, out _))
            {
                // Only how far it is sound is wanted.
            }

            return _reader.Sound >= end;
        }
        catch (Exception error) when (ReadFailure.Is(error))
        {
            throw ReadFailure.Of(SnapshotName.Of(id.Last), error);
        }
    }

    public void Dispose() => file.Dispose();

    private static SnapshotReader Open(IDiskFile file, SnapshotId id)
    {
        try
        {
            return SnapshotReader.Open(file);
        }
        catch (Exception error) when (ReadFailure.Is(error))
        {
            file.Dispose();
            throw ReadFailure.Of(SnapshotName.Of(id.Last), error);
        }
    }
}
