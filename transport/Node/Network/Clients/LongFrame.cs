using System.IO.Pipelines;
using DEngine.Network.Answers;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Network.Clients;

/// <summary>A frame for which the memory of native clients has no room. It is sent piece by piece, and made again from the store if its client is slow.</summary>
/// <param name="payloadBytes">About.</param>
/// <param name="write">Adds the frame, with the same bytes each time.</param>
internal sealed class LongFrame(long payloadBytes, Action<FrameBuffer> write)
{
    /// <summary>What the reply of a transaction and the frame's own fields may take.</summary>
    private const int FramingBytes = 8 << 10;

    public long PayloadBytes => payloadBytes;

    /// <exception cref="IOException">The frame cannot be completed, so the connection has to end. Its client asks again.</exception>
    public async Task SendAsync(Stream stream, AnswerRoom room, int frameBytesMax, TimeSpan pieceTimeout)
    {
        int bytes = checked((int)payloadBytes + FramingBytes);
        PipeWriter pieces = PipeWriter.Create(stream, new StreamPipeWriterOptions(minimumBufferSize: room.PieceBytes, leaveOpen: true));
        AnswerOutput output = new(pieces, room, CancellationToken.None) { PieceTimeout = pieceTimeout };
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
