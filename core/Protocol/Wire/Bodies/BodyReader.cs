using System.Buffers.Binary;
using System.ComponentModel;
using System.Runtime.CompilerServices;
using System.Text;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Wire.Bodies;

/// <summary>
/// Reads a body front to back without ever throwing: the first thing wrong is kept in <see cref="Error"/>, and from then on all
/// reads give the default. Callers read everything, then look at the error once.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public ref struct BodyReader
{
    /// <summary>
    /// No term, index, round or length gets beyond this (M2). A node that believed in such a one could not go on from there: at a million elections a second,
    /// or entries, it takes nine years.
    /// </summary>
    internal const long NumberMax = 1L << 48;

    /// <summary>The longest host name, a colon and a port.</summary>
    internal const int AddressBytesMax = 253 + 1 + 5;

    private readonly long _termMax;
    private readonly TimeSpan _timeMax;
    private ReadOnlySpan<byte> _rest;

    /// <param name="body">What there is to read.</param>
    /// <param name="termMax">The highest term that the sender may speak of.</param>
    /// <param name="timeMax">The latest time that an entry may have; null: any.</param>
    internal BodyReader(ReadOnlySpan<byte> body, long termMax = NumberMax, TimeSpan? timeMax = null)
    {
        _timeMax = timeMax ?? TimeSpan.MaxValue;
        _rest = body;
        _termMax = termMax;
    }

    internal DecodeError Error { get; private set; }

    internal readonly int Remaining => _rest.Length;

    /// <summary>Bytes that are attached; of entries their payloads.</summary>
    internal ReadOnlySpan<byte> Attached { get; private set; }

    /// <summary>Headers of the entries that are attached, verified.</summary>
    internal ReadOnlySpan<byte> EntryHeaders { get; private set; }

    internal readonly bool Failed => Error != DecodeError.None;

    /// <summary>Whether all was well; a body that is longer than its message is not.</summary>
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

    /// <summary>Takes a last byte of 1, which older senders and most messages leave out.</summary>
    internal bool LastMark() => _rest is [1] && Byte() == 1;

    internal byte Byte()
    {
        ReadOnlySpan<byte> bytes = Bytes(1);
        return bytes.IsEmpty ? (byte)0 : bytes[0];
    }

    /// <summary>0 or 1; anything else is refused, so that a message has one encoding.</summary>
    internal bool Boolean()
    {
        byte value = Byte();
        Require(value <= 1);
        return value == 1;
    }

    /// <summary>A byte that must be a named member of the enum.</summary>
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

    /// <summary>A term, no higher than the receiver allows.</summary>
    internal long Term(long min = 1)
    {
        long term = Int64(min);
        Require(term <= _termMax);
        return term;
    }

    /// <summary>Elapsed time in milliseconds, no later than the receiver allows.</summary>
    internal TimeSpan Time()
    {
        long milliseconds = Int64(min: 0);
        Require(milliseconds < NumberMax && milliseconds <= _timeMax.Ticks / TimeSpan.TicksPerMillisecond);
        return Failed ? TimeSpan.Zero : new TimeSpan(milliseconds * TimeSpan.TicksPerMillisecond);
    }

    /// <summary>The origin, or term and index both 1 and up.</summary>
    internal LogPosition Position()
    {
        var position = new LogPosition((long)UInt64(), (long)UInt64());
        Require(position == LogPosition.Origin || (position.Term is >= 1 and <= NumberMax && position.Index is >= 1 and <= NumberMax));
        return position;
    }

    /// <summary>Printable ASCII, since it is shown to people; null: none.</summary>
    internal string? Address()
    {
        ReadOnlySpan<byte> bytes = Bytes(UInt16());
        Require(bytes.Length <= AddressBytesMax && !bytes.ContainsAnyExceptInRange((byte)'!', (byte)'~'));
        return Failed || bytes.IsEmpty ? null : Encoding.ASCII.GetString(bytes);
    }

    /// <summary><c>[u8 nodes]</c>, and a number for each.</summary>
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

    /// <summary>All that is left is attached.</summary>
    /// <returns>How many bytes that are.</returns>
    internal int Attachment()
    {
        Attached = Rest();
        return Attached.Length;
    }

    /// <summary>All that is left are entries: so many behind a position, of terms that neither sink nor are above the highest.</summary>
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
