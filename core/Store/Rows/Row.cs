using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using DEngine.Protocol.KeyValue;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// One version of a key, decoded from its bytes. These are the same in a <see cref="Slab"/> and in a page's summary (docs/internals/snapshot-format.md), but
/// a slab adds a link to the key's previous version. A short value is part of the row. In place of a long value the row has the version's digest.
/// </summary>
/// <remarks>A row keeps its whole slab in memory, so it is for the length of a read. Callers get copies: see <see cref="LoadedRow"/>.</remarks>
internal readonly struct Row
{
    /// <summary>A value up to this length is short: its digest and its place in a page would take as much.</summary>
    public const int ShortValueBytesMax = 32;

    /// <summary>What a row takes beside its key: nine numbers, and a short value.</summary>
    public const int OverheadBytesMax = (9 * 10) + ShortValueBytesMax;

    private readonly byte[] _bytes;
    private readonly int _start, _keyStart, _end;

    /// <summary>0: no previous version. Else twice the distance to its address, plus 1 if it is a tombstone.</summary>
    private readonly long _link;

    /// <param name="bytes">Have the row.</param>
    /// <param name="start">Of the row.</param>
    /// <param name="address">Of the version.</param>
    /// <param name="slab">Null: the bytes are a summary, and <see cref="IsValid"/> has to be asked.</param>
    /// <param name="slot">In the slab.</param>
    public Row(byte[] bytes, int start, long address, Slab? slab = null, int slot = 0)
    {
        (_bytes, _start, Address, Slab, Slot) = (bytes, start, address, slab, slot);
        int at = start;
        KeyLength = ReadLength(bytes, ref at);
        _keyStart = at;
        at += KeyLength;
        long revision = ReadNumber(bytes, ref at);
        Step = (int)Math.Min((ulong)ReadNumber(bytes, ref at), int.MaxValue);
        long version = ReadNumber(bytes, ref at), age = ReadNumber(bytes, ref at);
        Facts = new RecordFacts(revision - age, revision, version, Lease: ReadNumber(bytes, ref at));
        ValueLength = (int)Math.Min((ulong)ReadNumber(bytes, ref at), int.MaxValue);
        bool isTailRight = ReadLength(bytes, ref at) == TailLength;
        _end = at = isTailRight ? at + TailLength : int.MaxValue;
        if (slab is not null) _link = ReadNumber(bytes, ref at);
    }

    /// <summary>The number of the version in its store, from 1. It stays when the row moves to another slab or page, and is not replicated.</summary>
    public long Address { get; }

    /// <summary>Null: the row is from a page's summary.</summary>
    public Slab? Slab { get; }

    public int Slot { get; }

    public RecordFacts Facts { get; }

    /// <summary>The step of the transaction that made it, which orders the changes of one revision.</summary>
    public int Step { get; }

    public int KeyLength { get; }

    public int ValueLength { get; }

    public long ModifyRevision => Facts.ModifyRevision;

    public long CreateRevision => Facts.CreateRevision;

    public long Version => Facts.Version;

    public long Lease => Facts.Lease;

    public ReadOnlySpan<byte> KeyBytes => _bytes.AsSpan(_keyStart, KeyLength);

    /// <summary>Points into the slab, so it is not for keeping.</summary>
    public ReadOnlyMemory<byte> Key => _bytes.AsMemory(_keyStart, KeyLength);

    /// <summary>The key was deleted at <see cref="ModifyRevision"/>. Only history holds tombstones.</summary>
    public bool IsTombstone => Version == 0;

    public bool HasLongValue => ValueLength > ShortValueBytesMax;

    /// <summary>Of the key's version before this one, which may be a tombstone, and may have been compacted; 0: there was none.</summary>
    public long PreviousAddress => _link == 0 ? 0 : Address - (_link >> 1);

    /// <summary>Of the live version that this one has replaced or deleted; 0: the key did not exist.</summary>
    public long ReplacedAddress => (_link & 1) == 0 ? PreviousAddress : 0;

    /// <summary>As a page's summary has it.</summary>
    public ReadOnlySpan<byte> Encoded => _bytes.AsSpan(_start, _end - _start);

    /// <summary>As a slab has it.</summary>
    public ReadOnlySpan<byte> EncodedWithLink => _bytes.AsSpan(_start, _end - _start + FieldWriter.BytesOf(_link));

    /// <summary>Whether the bytes of a summary were a row. If not, no other member has a meaning.</summary>
    public bool IsValid => _end <= _bytes.Length && ValueLength < int.MaxValue
        && ModifyRevision >= 1 && Version >= 0 && CreateRevision >= 0 && CreateRevision <= ModifyRevision && Step <= StoreLimits.PartsCeiling;

    /// <summary>The digest of the version with its value, without a look at a long value.</summary>
    public ulong Digest => HasLongValue ? BinaryPrimitives.ReadUInt64LittleEndian(Tail.Span) : Facts.Digest(KeyBytes, Tail.Span);

    /// <summary>The short value, or the digest.</summary>
    public ReadOnlyMemory<byte> Tail => _bytes.AsMemory(_end - TailLength, TailLength);

    private int TailLength => HasLongValue ? sizeof(ulong) : ValueLength;

    /// <summary>The key of the row at a place, which is all that a search needs.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ReadOnlySpan<byte> KeyAt(byte[] bytes, int start)
    {
        int length = (int)ReadNumber(bytes, ref start);
        return bytes.AsSpan(start, length);
    }

    /// <summary>Writes a row for a slab.</summary>
    /// <param name="bytes">Have space for the key and <see cref="OverheadBytesMax"/>.</param>
    /// <param name="row">What to write.</param>
    /// <param name="address">Of the new row.</param>
    /// <returns>Its length.</returns>
    public static int Write(Span<byte> bytes, in NewRow row, long address)
    {
        int at = 0;
        WriteBytes(bytes, ref at, row.Key);
        WriteNumber(bytes, ref at, row.Facts.ModifyRevision);
        WriteNumber(bytes, ref at, row.Step);
        WriteNumber(bytes, ref at, row.Facts.Version);
        WriteNumber(bytes, ref at, row.Facts.ModifyRevision - row.Facts.CreateRevision);
        WriteNumber(bytes, ref at, row.Facts.Lease);
        WriteNumber(bytes, ref at, row.ValueLength);
        Span<byte> digest = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(digest, row.Digest);
        WriteBytes(bytes, ref at, row.ValueLength > ShortValueBytesMax ? digest : row.Value);
        WriteNumber(bytes, ref at, row.PreviousAddress == 0 ? 0 : ((address - row.PreviousAddress) << 1) | (row.IsPreviousTombstone ? 1L : 0));
        return at;
    }

    /// <returns>False: the value is long, and its slab does not have it.</returns>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool TryGetValue(out ReadOnlyMemory<byte> value)
    {
        value = !HasLongValue ? Tail : Slab?.ValueAt(Slot) ?? default;
        return value.Length == ValueLength;
    }

    /// <summary>For rows of different stores, whose addresses say nothing.</summary>
    public bool IsSameVersion(in Row other) => ModifyRevision == other.ModifyRevision && KeyBytes.SequenceEqual(other.KeyBytes);

    /// <summary>For an encoder that is done with the entry at once: it points into the slab.</summary>
    public KeyValueEntry BorrowEntry(ReadOnlyMemory<byte> value = default) => Facts.ToEntry(Key, value);

    public override string ToString() => $"{KeyLength}-byte key, version {Version}, revisions {CreateRevision}..{ModifyRevision}";

    /// <summary>Past the end of the bytes it gives 0 and still moves on, so a row that is cut is found at its end.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static long ReadNumber(byte[] bytes, ref int at)
    {
        int next = (uint)at < (uint)bytes.Length ? bytes[at] : 0;
        long number = next & 0x7F;
        at++;
        for (int shift = 7; next >= 0x80; shift += 7, at++)
        {
            next = (uint)at < (uint)bytes.Length ? bytes[at] : 0;
            number |= (long)(next & 0x7F) << shift;
        }

        return number;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int ReadLength(byte[] bytes, ref int at) => (int)Math.Min((ulong)ReadNumber(bytes, ref at), (ulong)bytes.Length);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static void WriteNumber(Span<byte> bytes, ref int at, long number)
    {
        ulong rest = (ulong)number;
        for (; rest >= 0x80; rest >>= 7) bytes[at++] = (byte)(rest | 0x80);
        bytes[at++] = (byte)rest;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static void WriteBytes(Span<byte> bytes, ref int at, scoped ReadOnlySpan<byte> field)
    {
        WriteNumber(bytes, ref at, field.Length);
        field.CopyTo(bytes[at..]);
        at += field.Length;
    }
}
