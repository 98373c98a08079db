using System.Buffers.Binary;

namespace DEngine.Network.Peers;

/// <summary>
/// An acknowledgment that a node sends back periodically on a connection that a peer has dialed. TCP's own acknowledgments prove nothing if they come from a
/// proxy.
/// </summary>
/// <param name="ReceivedBytes">The number of bytes that have been read from the connection since the handshake.</param>
/// <param name="IsHeldUp">Whether the node has paused reading, for example because its inbox is full. If so, the connection is not at fault.</param>
internal readonly record struct Receipt(long ReceivedBytes, bool IsHeldUp)
{
    public const int Bytes = sizeof(long);

    public static Receipt Read(ReadOnlySpan<byte> bytes)
    {
        long word = BinaryPrimitives.ReadInt64LittleEndian(bytes);
        return new Receipt(word & long.MaxValue, word < 0);
    }

    public void Write(Span<byte> bytes) => BinaryPrimitives.WriteInt64LittleEndian(bytes, IsHeldUp ? ReceivedBytes | long.MinValue : ReceivedBytes);
}
