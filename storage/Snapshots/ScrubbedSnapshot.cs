using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;

namespace DEngine.Storage.Snapshots;

/// <summary>
/// A snapshot that is being read incrementally to check its checksums. It keeps reading the same file even if the file is renamed or deleted.
/// </summary>
internal sealed class ScrubbedSnapshot(IDiskFile file, LogPosition last) : IDisposable
{
    private SnapshotReader? _reader;

    public LogPosition Last => last;

    /// <summary>The offset before which all bytes have been verified.</summary>
    public long VerifiedBytes => _reader?.VerifiedBytes ?? 0;

    /// <summary>Whether the end of the snapshot has been read.</summary>
    public bool IsComplete => _reader is { IsComplete: true };

    /// <summary>Reads and verifies the next chunks.</summary>
    /// <param name="bytesMax">The number of bytes to read. Reading stops after the chunk that reaches this limit.</param>
    /// <param name="bytes">The number of bytes that were verified.</param>
    /// <returns>False if the snapshot is corrupted.</returns>
    /// <exception cref="IOException">The file could not be read. See <see cref="ReadFailure"/>.</exception>
    public bool TryRead(long bytesMax, out long bytes)
    {
        long from = VerifiedBytes;
        bytes = 0;
        try
        {
            _reader ??= SnapshotReader.Open(file);
            if (_reader.Last != last) return false;
            while (!IsComplete && VerifiedBytes - from < bytesMax)
            {
                if (!_reader.TryRead(out _, out _) && !IsComplete) return false;
            }

            return !IsComplete || VerifiedBytes == file.Length;
        }
        catch (Exception error) when (ReadFailure.Is(error))
        {
            throw ReadFailure.Of(SnapshotName.Of(last), error);
        }
        finally
        {
            bytes = VerifiedBytes - from;
        }
    }

    /// <summary>Resumes after disposal at the same position, with a new handle to the same file.</summary>
    public void Reopen(IDiskFile again)
    {
        file = again;
        _reader?.Reopen(again);
    }

    public void Dispose() => file.Dispose();
}
