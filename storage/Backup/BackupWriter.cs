using System.Buffers;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;

namespace DEngine.Storage.Backups;

/// <summary>Converts a capture into the bytes of a backup, one piece at a time. Only one thread may use it at a time.</summary>
/// <param name="capture">The capture, which the caller still owns.</param>
internal sealed class BackupWriter(SnapshotCapture capture)
{
    private readonly SnapshotEncoder _encoder = new(capture.Last, capture.Level);
    private readonly ArrayBufferWriter<byte> _piece = new();
    private readonly ArrayBufferWriter<byte> _output = new();
    private bool _hasEnded;

    /// <summary>Returns the next bytes, which are valid until the next call, or an empty buffer when the backup is complete.</summary>
    /// <exception cref="StateDivergedException">The state does not match its own digest.</exception>
    public ReadOnlyMemory<byte> Next()
    {
        _piece.ResetWrittenCount();
        _output.ResetWrittenCount();
        if (_hasEnded) return default;
        if (_encoder.Bytes == 0) _encoder.Begin(_output);
        _hasEnded = !capture.WriteNext(_piece, out SnapshotSection section);
        if (_hasEnded) _encoder.End(_output);
        else _encoder.Write(_output, section, _piece.WrittenSpan);
        return _output.WrittenMemory;
    }
}
