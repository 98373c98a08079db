using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using DEngine.Protocol.KeyValue;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// One version of a key, decoded from its bytes. The encoding is the same in a <see cref="Slab"/> and in a page's summary (docs/internals/snapshot-format.md),
/// except that a slab adds a link to the key's previous version. A short value is part of the row. Instead of a long value, the row contains the version's
/// digest.
/// </summary>
/// <remarks>A row keeps its whole slab in memory, so hold it only for the duration of a read. Callers get copies; see <see cref="LoadedRow"/>.</remarks>
internal readonly struct Row
{
    /// <summary>The maximum length of a short value. Storing its digest and its location in a page would take as much space as the value itself.</summary>
    public const int ShortValueBytesMax = 32;

    /// <summary>The maximum size of a row without its key: nine numbers and a short value.</summary>
    public const int OverheadBytesMax = (9 * 10) + ShortValueBytesMax;

    private readonly byte[] _bytes;
    private readonly int _start, _keyStart, _end;

    /// <summary>Twice the distance to the previous version's address, plus 1 if that version is a tombstone. It is 0 if there is no previous version.</summary>
    private readonly long _link;

    /// <param name="bytes">The bytes that contain the row.</param>
    /// <param name="start">The offset of the row.</param>
    /// <param name="address">The address of the version.</param>
    /// <param name="slab">
    /// The slab that contains the row, or null if the bytes are a page's summary. In that case, the caller must check <see cref="IsValid"/>.
    /// </param>
    /// <param name="slot">The row's slot in the slab.</param>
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
        Facts = new RecordMetadata(revision - age, revision, version, Lease: ReadNumber(bytes, ref at));
        ValueLength = (int)Math.Min((ulong)ReadNumber(bytes, ref at), int.MaxValue);
        bool isTailRight = ReadLength(bytes, ref at) == TailLength;
        _end = at = isTailRight ? at + TailLength : int.MaxValue;
        if (slab is not null) _link = ReadNumber(bytes, ref at);
    }

    /// <summary>
    /// The number of the version in its store, starting at 1. It does not change when the row moves to another slab or page, and is not replicated.
    /// </summary>
    public long Address { get; }

    /// <summary>The slab that contains the row, or null if the row is from a page's summary.</summary>
    public Slab? Slab { get; }

    public int Slot { get; }

    public RecordMetadata Facts { get; }

    /// <summary>The transaction step that created the version. It orders the changes within one revision.</summary>
    public int Step { get; }

    public int KeyLength { get; }

    public int ValueLength { get; }

    public long ModifyRevision => Facts.ModifyRevision;

    public long CreateRevision => Facts.CreateRevision;

    public long Version => Facts.Version;

    public long Lease => Facts.Lease;

    public ReadOnlySpan<byte> KeyBytes => _bytes.AsSpan(_keyStart, KeyLength);

    /// <summary>The key. It references the slab, so do not keep it.</summary>
    public ReadOnlyMemory<byte> Key => _bytes.AsMemory(_keyStart, KeyLength);

    /// <summary>Whether the row records that the key was deleted at <see cref="ModifyRevision"/>. Only history holds tombstones.</summary>
    public bool IsTombstone => Version == 0;

    public bool HasLongValue => ValueLength > ShortValueBytesMax;

    /// <summary>The address of the key's previous version, or 0 if there was none. That version may be a tombstone, and may have been compacted.</summary>
    public long PreviousAddress => _link == 0 ? 0 : Address - (_link >> 1);

    /// <summary>The address of the live version that this one replaced or deleted, or 0 if the key did not exist.</summary>
    public long ReplacedAddress => (_link & 1) == 0 ? PreviousAddress : 0;

    /// <summary>The row as it is encoded in a page's summary.</summary>
    public ReadOnlySpan<byte> Encoded => _bytes.AsSpan(_start, _end - _start);

    /// <summary>The row as it is encoded in a slab.</summary>
    public ReadOnlySpan<byte> EncodedWithLink => _bytes.AsSpan(_start, _end - _start + FieldWriter.BytesOf(_link));

    /// <summary>Whether the bytes from a page's summary are a valid row. If not, the other members are meaningless.</summary>
    public bool IsValid => _end <= _bytes.Length && ValueLength < int.MaxValue
        && ModifyRevision >= 1 && Version >= 0 && CreateRevision >= 0 && CreateRevision <= ModifyRevision && Step <= StoreLimits.PartsCeiling;

    /// <summary>The digest of the version, including its value. A long value does not have to be read for it.</summary>
    public ulong Digest => HasLongValue ? BinaryPrimitives.ReadUInt64LittleEndian(Tail.Span) : Facts.Digest(KeyBytes, Tail.Span);

    /// <summary>The value if it is short, and otherwise the digest.</summary>
    public ReadOnlyMemory<byte> Tail => _bytes.AsMemory(_end - TailLength, TailLength);

    private int TailLength => HasLongValue ? sizeof(ulong) : ValueLength;

    /// <summary>Returns the key of the row at an offset, without decoding the rest, which a search does not need.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ReadOnlySpan<byte> KeyAt(byte[] bytes, int start)
    {
        int length = (int)ReadNumber(bytes, ref start);
        return bytes.AsSpan(start, length);
    }

    /// <summary>Writes a row for a slab.</summary>
    /// <param name="bytes">The destination, which must have space for the key plus <see cref="OverheadBytesMax"/> bytes.</param>
    /// <param name="row">The version to write.</param>
    /// <param name="address">The address of the new row.</param>
    /// <returns>The length of the row.</returns>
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

    /// <returns>False if the value is long and is not in the row's slab.</returns>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool TryGetValue(out ReadOnlyMemory<byte> value)
    {
        value = !HasLongValue ? Tail : Slab?.ValueAt(Slot) ?? default;
        return value.Length == ValueLength;
    }

    /// <summary>
    /// Returns true if two rows are the same version of the same key. Use it for rows of different stores, whose addresses cannot be compared.
    /// </summary>
    public bool IsSameVersion(in Row other) => ModifyRevision == other.ModifyRevision && KeyBytes.SequenceEqual(other.KeyBytes);

    /// <summary>Returns an entry that references the slab without copying. Use it only for an encoder that is done with the entry immediately.</summary>
    public KeyValueEntry BorrowEntry(ReadOnlyMemory<byte> value = default) => Facts.ToEntry(Key, value);

    public override string ToString() => $"{KeyLength}-byte key, version {Version}, revisions {CreateRevision}..{ModifyRevision}";

    /// <summary>
    /// Reads a variable-length integer. Past the end of the array, it reads zeros and still advances, so a truncated row is detected by its end offset.
    /// </summary>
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
