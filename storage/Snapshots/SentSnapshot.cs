using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Storage.Disk;

namespace DEngine.Storage.Snapshots;

/// <summary>
/// A snapshot that is being read to be sent to peers. Corrupted bytes are never sent: the checksums are verified from the start of the file to the end of the
/// requested range, and again from scratch whenever a peer starts at offset 0. Use it only on the snapshot thread.
/// </summary>
internal sealed class SentSnapshot(IDiskFile file, SnapshotId id) : IDisposable
{
    private readonly SnapshotReader _reader = Open(file, id);

    public SnapshotId Id => id;

    /// <summary>The offset before which all bytes have been verified.</summary>
    public long VerifiedBytes => _reader.VerifiedBytes;

    public SnapshotMark Mark => _reader.Mark;

    public void ResumeFrom(SnapshotMark mark) => _reader.ResumeFrom(mark);

    /// <returns>The number of bytes read, or -1 if they or any bytes before them are corrupted.</returns>
    public int Read(long offset, Span<byte> bytes)
    {
        try
        {
            if (offset == 0 && _reader.VerifiedBytes > SnapshotFormat.HeaderBytes) _reader.Rewind();
            int count = file.Read(offset, bytes);
            return TryCheckBefore(offset + count) ? count : -1;
        }
        catch (Exception error) when (ReadFailure.Is(error))
        {
            throw ReadFailure.Of(SnapshotName.Of(id.Last), error);
        }
    }

    /// <summary>Verifies the checksums up to an offset. Returns false if anything before that offset is corrupted.</summary>
    public bool TryCheckBefore(long end)
    {
        try
        {
            while (_reader.VerifiedBytes < end && _reader.TryRead(out _, out _))
            {
                // Only the verified length is needed, not the content.
            }

            return _reader.VerifiedBytes >= end;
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
