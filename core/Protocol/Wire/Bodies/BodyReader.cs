using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Text;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Wire.Bodies;

/// <summary>
/// Reads a message body sequentially, and never throws. The first error is kept in <see cref="Error"/>, and all later reads return default values. Callers read
/// all fields, and then check the error once.
/// </summary>
internal ref struct BodyReader
{
    /// <summary>
    /// The upper bound on every term, index, round and length (M2). A node that accepted an extreme value could not continue counting from it. Even at a
    /// million elections or entries per second, it takes nine years to reach this bound.
    /// </summary>
    internal const long NumberMax = 1L << 48;

    /// <summary>The maximum length of an address: the longest host name, a colon and a port.</summary>
    internal const int AddressBytesMax = 253 + 1 + 5;

    private readonly long _termMax;
    private readonly TimeSpan _timeMax;
    private ReadOnlySpan<byte> _rest;

    /// <param name="body">The bytes to read.</param>
    /// <param name="termMax">The highest term that the message may contain.</param>
    /// <param name="timeMax">The latest time that an entry may have, or null for no limit.</param>
    internal BodyReader(ReadOnlySpan<byte> body, long termMax = NumberMax, TimeSpan? timeMax = null)
    {
        _timeMax = timeMax ?? TimeSpan.MaxValue;
        _rest = body;
        _termMax = termMax;
    }

    internal DecodeError Error { get; private set; }

    internal readonly int Remaining => _rest.Length;

    /// <summary>The attached bytes or, if entries are attached, their payloads.</summary>
    internal ReadOnlySpan<byte> Attached { get; private set; }

    /// <summary>The validated headers of the attached entries.</summary>
    internal ReadOnlySpan<byte> EntryHeaders { get; private set; }

    internal readonly bool Failed => Error != DecodeError.None;

    /// <summary>Finishes reading, and returns whether there was no error. Unread bytes at the end of the body are an error.</summary>
    internal bool End()
    {
        if (!_rest.IsEmpty) Fail(DecodeError.TrailingBytes);
        return !Failed;
    }

    internal void Require(bool valid)
    {
        if (!valid) Fail(DecodeError.InvalidField);
    }

    internal void Fail(DecodeError error)
    {
        if (!Failed) Error = error;
        _rest = default;
    }

    internal ReadOnlySpan<byte> Bytes(uint count)
    {
        if (count > (uint)_rest.Length)
        {
            Fail(DecodeError.Truncated);
            return default;
        }

        ReadOnlySpan<byte> taken = _rest[..(int)count];
        _rest = _rest[(int)count..];
        return taken;
    }

    internal ReadOnlySpan<byte> Rest() => Bytes((uint)_rest.Length);

    /// <summary>Reads an optional last byte with the value 1, and returns whether it was present. Older senders and most messages omit it.</summary>
    internal bool OptionalLastFlag() => _rest is [1] && Byte() == 1;

    internal byte Byte()
    {
        ReadOnlySpan<byte> bytes = Bytes(1);
        return bytes.IsEmpty ? (byte)0 : bytes[0];
    }

    /// <summary>Reads a byte that must be 0 or 1. Any other value is rejected, so that a message has only one encoding.</summary>
    internal bool Boolean()
    {
        byte value = Byte();
        Require(value <= 1);
        return value == 1;
    }

    /// <summary>Reads a byte that must be a named member of the enum.</summary>
    internal TEnum Enum<TEnum>()
        where TEnum : unmanaged, Enum
    {
        var value = Unsafe.BitCast<byte, TEnum>(Byte());
        Require(System.Enum.IsDefined(value));
        return value;
    }

    internal ushort UInt16()
    {
        ReadOnlySpan<byte> bytes = Bytes(sizeof(ushort));
        return bytes.IsEmpty ? (ushort)0 : BinaryPrimitives.ReadUInt16LittleEndian(bytes);
    }

    internal uint UInt32()
    {
        ReadOnlySpan<byte> bytes = Bytes(sizeof(uint));
        return bytes.IsEmpty ? 0 : BinaryPrimitives.ReadUInt32LittleEndian(bytes);
    }

    internal int Int32(int min)
    {
        int value = (int)UInt32();
        Require(value >= min);
        return value;
    }

    internal NodeIdentity Identity() => new(UInt64());

    internal Incarnation Incarnation() => new(UInt32(), UInt32(), FeatureLevel.From(UInt16()));

    internal ulong UInt64()
    {
        ReadOnlySpan<byte> bytes = Bytes(sizeof(ulong));
        return bytes.IsEmpty ? 0 : BinaryPrimitives.ReadUInt64LittleEndian(bytes);
    }

    internal long Int64(long min)
    {
        long value = (long)UInt64();
        Require(value >= min && value <= NumberMax);
        return value;
    }

    /// <summary>Reads a term, which must not be higher than the receiver allows.</summary>
    internal long Term(long min = 1)
    {
        long term = Int64(min);
        Require(term <= _termMax);
        return term;
    }

    /// <summary>Reads an elapsed time in milliseconds, which must not be later than the receiver allows.</summary>
    internal TimeSpan Time()
    {
        long milliseconds = Int64(min: 0);
        Require(milliseconds < NumberMax && milliseconds <= _timeMax.Ticks / TimeSpan.TicksPerMillisecond);
        return Failed ? TimeSpan.Zero : new TimeSpan(milliseconds * TimeSpan.TicksPerMillisecond);
    }

    /// <summary>Reads a log position, which must be the origin or have a term and an index of at least 1.</summary>
    internal LogPosition Position()
    {
        var position = new LogPosition((long)UInt64(), (long)UInt64());
        Require(position == LogPosition.Origin || (position.Term is >= 1 and <= NumberMax && position.Index is >= 1 and <= NumberMax));
        return position;
    }

    /// <summary>Reads an address, or returns null if it is empty. It must be printable ASCII, because it is shown to users.</summary>
    internal string? Address()
    {
        ReadOnlySpan<byte> bytes = Bytes(UInt16());
        Require(bytes.Length <= AddressBytesMax && !bytes.ContainsAnyExceptInRange((byte)'!', (byte)'~'));
        return Failed || bytes.IsEmpty ? null : Encoding.ASCII.GetString(bytes);
    }

    /// <summary>Reads a list of node IDs: <c>[u8 nodes]</c>, followed by each ID.</summary>
    internal NodeId[] Nodes()
    {
        var nodes = new NodeId[Byte()];
        for (int i = 0; i < nodes.Length; i++) nodes[i] = new NodeId(UInt32());
        Require(!nodes.Contains(NodeId.None));
        return nodes;
    }

    internal SnapshotId Snapshot()
    {
        var snapshot = new SnapshotId(Position(), Int64(min: 1), UInt32());
        Require(!snapshot.IsNone);
        return snapshot;
    }

    /// <summary>Reads all remaining bytes as the attachment.</summary>
    /// <returns>The length of the attachment in bytes.</returns>
    internal int Attachment()
    {
        Attached = Rest();
        return Attached.Length;
    }

    /// <summary>
    /// Reads all remaining bytes as <paramref name="count"/> entries that follow <paramref name="previous"/>. Their terms must not decrease or exceed
    /// <paramref name="termMax"/>.
    /// </summary>
    internal void Entries(LogPosition previous, int count, long termMax)
    {
        Require(previous.Index <= NumberMax - count);
        if (Failed) return;
        if (count > Remaining / Entry.HeaderSize)
        {
            Fail(DecodeError.Truncated);
            return;
        }

        EntryHeaders = Bytes((uint)(count * Entry.HeaderSize));
        DecodeError error = EntryHeader.Verify(previous, termMax, _timeMax, EntryHeaders, Attachment());
        if (error != DecodeError.None) Fail(error);
    }
}
