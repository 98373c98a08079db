using System.Buffers;
using DEngine.Core.Snapshots;

namespace DEngine.Core.StateMachine;

/// <summary>
/// Wraps an application's capture, and is its only reader. Snapshots, backups, comparisons and transfers all read through this class, so they see the same
/// pieces, and only pieces that a snapshot can hold (U4).
/// </summary>
/// <param name="capture">The application's capture. This object disposes of it.</param>
/// <param name="prefixBytes">The number of bytes that a snapshot stores before each piece.</param>
/// <param name="calls">The observer of calls into the application, or null if the host does not monitor them.</param>
internal sealed class CheckedCapture(IStateCapture? capture, int prefixBytes = 0, ICallObserver? calls = null) : IStateCapture, IBufferWriter<byte>
{
    private readonly IStateCapture _capture = capture ?? throw new InvalidOperationException("Capture has returned null.");
    private IBufferWriter<byte>? _output;
    private long _pieceBytes;
    private bool _hasEnded;

    private IBufferWriter<byte> Output => _output ?? throw new InvalidOperationException("A piece can be written only while WriteNext runs.");

    /// <remarks>A capture that uses its result to mean "more follows" returns false with its last piece. That piece is kept.</remarks>
    public bool WriteNext(IBufferWriter<byte> output)
    {
        if (_hasEnded) return false;
        (_output, _pieceBytes) = (output, 0);
        using (calls?.Enter(nameof(WriteNext))) _hasEnded = !_capture.WriteNext(this);
        _output = null;

        // The application may have caught the first exception.
        ThrowIfTooLong();
        return !_hasEnded || _pieceBytes > 0;
    }

    public void Dispose()
    {
        using (calls?.Enter("The capture's Dispose")) _capture.Dispose();
    }

    void IBufferWriter<byte>.Advance(int count)
    {
        // Reject the piece immediately, because a whole state in one piece could exhaust the heap.
        _pieceBytes += count;
        ThrowIfTooLong();
        Output.Advance(count);
    }

    Memory<byte> IBufferWriter<byte>.GetMemory(int sizeHint) => Output.GetMemory(sizeHint);

    Span<byte> IBufferWriter<byte>.GetSpan(int sizeHint) => Output.GetSpan(sizeHint);

    private void ThrowIfTooLong()
    {
        if (_pieceBytes <= SnapshotFormat.ChunkBytesMax - prefixBytes) return;
        throw new CaptureFailedException(
            $"One call of WriteNext has written a piece beyond the limit of {SnapshotFormat.ChunkBytesMax >> 20} MiB. "
                + "Write about 64 KiB in each call, and return true.");
    }
}
