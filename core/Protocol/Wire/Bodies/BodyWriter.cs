using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Wire.Bodies;

/// <summary>
/// Writes a message body sequentially. Values have a fixed width and are little-endian, so each has exactly one encoding. Each method returns the writer, so
/// that calls can be chained.
/// </summary>
internal ref struct BodyWriter
{
    private Span<byte> _rest;

    internal BodyWriter(Span<byte> body) => _rest = body;

    /// <summary>Bytes that are not filled yet.</summary>
    internal readonly int Remaining => _rest.Length;

    /// <summary>How many entries are to be attached, and the index before the first.</summary>
    internal (long PreviousIndex, int Count) Announced { get; private set; }

    [UnscopedRef]
    internal ref BodyWriter Byte(byte value)
    {
        _rest[0] = value;
        return ref Skip(1);
    }

    [UnscopedRef]
    internal ref BodyWriter Boolean(bool value) => ref Byte(value ? (byte)1 : (byte)0);

    [UnscopedRef]
    internal ref BodyWriter UInt16(ushort value)
    {
        BinaryPrimitives.WriteUInt16LittleEndian(_rest, value);
        return ref Skip(sizeof(ushort));
    }

    [UnscopedRef]
    internal ref BodyWriter UInt32(uint value)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(_rest, value);
        return ref Skip(sizeof(uint));
    }

    [UnscopedRef]
    internal ref BodyWriter Int32(int value) => ref UInt32((uint)value);

    [UnscopedRef]
    internal ref BodyWriter UInt64(ulong value)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(_rest, value);
        return ref Skip(sizeof(ulong));
    }

    [UnscopedRef]
    internal ref BodyWriter Int64(long value) => ref UInt64((ulong)value);

    [UnscopedRef]
    internal ref BodyWriter Time(TimeSpan time) => ref Int64(time.Ticks / TimeSpan.TicksPerMillisecond);

    [UnscopedRef]
    internal ref BodyWriter Position(LogPosition position) => ref Int64(position.Term).Int64(position.Index);

    [UnscopedRef]
    internal ref BodyWriter Identity(NodeIdentity identity) => ref UInt64(identity.Value);

    [UnscopedRef]
    internal ref BodyWriter Incarnation(Incarnation incarnation) => ref UInt32(incarnation.Starts).UInt32(incarnation.Nonce).UInt16(incarnation.Level.Value);

    [UnscopedRef]
    internal ref BodyWriter Snapshot(SnapshotId snapshot) => ref Position(snapshot.Last).Int64(snapshot.Bytes).UInt32(snapshot.Checksum);

    [UnscopedRef]
    internal ref BodyWriter Bytes(scoped ReadOnlySpan<byte> value)
    {
        value.CopyTo(_rest);
        return ref Skip(value.Length);
    }

    /// <summary>Writes an address as <c>[u16 bytes][host:port in ASCII]</c>. A null address has a length of 0.</summary>
    [UnscopedRef]
    internal ref BodyWriter Address(string? address) => ref UInt16((ushort)(address ?? "").Length).Bytes(Encoding.ASCII.GetBytes(address ?? ""));

    [UnscopedRef]
    internal ref BodyWriter Nodes(scoped ReadOnlySpan<NodeId> nodes)
    {
        Byte(checked((byte)nodes.Length));
        foreach (NodeId node in nodes) UInt32(node.Value);
        return ref this;
    }

    /// <summary>Writes the number of attached entries, which follow <paramref name="previous"/> in the log. This must be the last field.</summary>
    [UnscopedRef]
    internal ref BodyWriter Entries(LogPosition previous, int count)
    {
        Announced = (previous.Index, count);
        return ref Int32(count);
    }

    [UnscopedRef]
    private ref BodyWriter Skip(int bytes)
    {
        _rest = _rest[bytes..];
        return ref this;
    }
}
