using System.IO.Pipelines;
using DEngine.Network.Responses;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Network.Clients;

/// <summary>
/// A frame that does not fit in the memory budget of native clients. It is sent piece by piece, and is rebuilt from the store if its client is slow.
/// </summary>
/// <param name="payloadBytes">The approximate size of the payload.</param>
/// <param name="write">Writes the frame. It must produce the same bytes each time.</param>
internal sealed class LongFrame(long payloadBytes, Action<FrameBuffer> write)
{
    /// <summary>The allowance for a transaction's reply and the frame's own fields.</summary>
    private const int FramingBytes = 8 << 10;

    public long PayloadBytes => payloadBytes;

    /// <exception cref="IOException">The frame cannot be completed, so the connection has to be closed. The client then retries.</exception>
    public async Task SendAsync(Stream stream, ResponseMemoryPool pool, int frameBytesMax, TimeSpan pieceTimeout)
    {
        int bytes = checked((int)payloadBytes + FramingBytes);
        PipeWriter pieces = PipeWriter.Create(stream, new StreamPipeWriterOptions(minimumBufferSize: pool.PieceBytes, leaveOpen: true));
        ResponseWriter output = new(pieces, pool, CancellationToken.None) { PieceTimeout = pieceTimeout };
        try
        {
            await output.WriteLongAsync(bytes, offset =>
            {
                FrameBuffer frame = new(frameBytesMax, bytes);
                write(frame);
                return new Window(frame.WrittenMemory[offset..], IsLast: true);
            }).ConfigureAwait(false);
            await output.FlushAsync().ConfigureAwait(false);
            await pieces.CompleteAsync().ConfigureAwait(false);
        }
        catch (DEngineException error)
        {
            throw new IOException("A large response could not be completed: reading its data from the store a second time failed. "
                + "The data is read again when a client receives a large response slowly.", error);
        }
    }
}
