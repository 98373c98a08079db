using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;

namespace DEngine.Storage.Snapshots;

/// <summary>A snapshot that is being read again, some of it at a time. Its file stays the same one whatever becomes of its name.</summary>
internal sealed class ScrubbedSnapshot(IDiskFile file, LogPosition last) : IDisposable
{
    private SnapshotReader? _reader;

    public LogPosition Last => last;

    /// <summary>Everything before this offset is as it was written.</summary>
    public long Sound => _reader?.Sound ?? 0;

    /// <summary>The end has been read.</summary>
    public bool IsWhole => _reader is { IsWhole: true };

    /// <summary>Reads on.</summary>
    /// <param name="bytesMax">Stops behind the chunk that reaches it.</param>
    /// <param name="bytes">How much has been read.</param>
    /// <returns>False: what follows is not what was written.</returns>
    /// <exception cref="IOException">A <see cref="ReadFailure"/>.</exception>
    public bool TryRead(long bytesMax, out long bytes)
    {
        long from = Sound;
        bytes = 0;
        try
        {
            _reader ??= SnapshotReader.Open(file);
            if (_reader.Last != last) return false;
            while (!IsWhole && Sound - from < bytesMax)
            {
                if (!_reader.TryRead(out _, out _) && !IsWhole) return false;
            }

            return !IsWhole || Sound == file.Length;
        }
        catch (Exception error) when (ReadFailure.Is(error))
        {
            throw ReadFailure.Of(SnapshotName.Of(last), error);
        }
        finally
        {
            bytes = Sound - from;
        }
    }

    /// <summary>Goes on where it was when it was disposed of, with a new handle of the same file.</summary>
    public void Reopen(IDiskFile again)
    {
        file = again;
        _reader?.Reopen(again);
    }

    public void Dispose() => file.Dispose();
}
