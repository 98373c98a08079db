using System.Buffers.Binary;

namespace DEngine.Network.Peers;

/// <summary>
/// What a node sends back at intervals on a connection that a peer has dialled. TCP's own acknowledgements prove nothing where a proxy gives them.
/// </summary>
/// <param name="ReceivedBytes">Read from the connection since the handshake.</param>
/// <param name="IsHeldUp">The node does not read on because its inbox is full: the connection is not at fault.</param>
internal readonly record struct Receipt(long ReceivedBytes, bool IsHeldUp)
{
    /// <summary>Receipts are sent where the handshake has agreed on this version. A node of version 1 takes any byte for the end of the connection.</summary>
    public const ushort WireVersion = 2;

    public const int Bytes = sizeof(long);

    public static Receipt Read(ReadOnlySpan<byte> bytes)
    {
        long word = BinaryPrimitives.ReadInt64LittleEndian(bytes);
        return new Receipt(word & long.MaxValue, word < 0);
    }

    public void Write(Span<byte> bytes) => BinaryPrimitives.WriteInt64LittleEndian(bytes, IsHeldUp ? ReceivedBytes | long.MinValue : ReceivedBytes);
}
