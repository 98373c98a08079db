using System.Buffers.Binary;
using DEngine.Core.Log;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Storage.Wal.Recovery;

namespace DEngine.Storage.Migration;

/// <summary>A record of log format 1. The index and term have the same meaning as in the current format (docs/internals/wal-format.md).</summary>
internal readonly record struct OldRecord(long Address, RecordKind Kind, EntryKind EntryKind, long Index, long Term, byte[] Payload);

/// <summary>Reads a segment of log format 1, which has the current header without an owner, and the current records without a stamp.</summary>
internal sealed class OldSegment : IDisposable
{
    private const ulong Magic = 0x314C_4157_474E_4544; // "DENGWAL1"
    private const int HeaderBytes = 512;
    private const int RecordHeaderBytes = 40;
    private const int Alignment = 8;

    private readonly long _sequence;
    private readonly IDiskFile _file;
    private readonly SegmentReader _reader;

    /// <exception cref="InvalidDataException">The header cannot be read.</exception>
    public OldSegment(IDisk disk, long sequence)
    {
        _sequence = sequence;
        Name = disk.Exists(SegmentName.Of(sequence)) ? SegmentName.Of(sequence) : SegmentName.Temporary(sequence);
        _file = disk.Open(Name);
        _reader = new SegmentReader(_file, 256 << 10);
        ReadOnlySpan<byte> header = _reader.Read(0, HeaderBytes);
        bool isSound = header.Length == HeaderBytes && BinaryPrimitives.ReadUInt64LittleEndian(header) == Magic
            && UInt32(header, 8) == Crc32C.Compute(header[12..]) && UInt32(header, 12) == 1 && Int64(header, 16) == sequence;
        if (!isSound)
        {
            _file.Dispose();
            throw new InvalidDataException($"{Name} does not start with a valid header of format version 1");
        }

        HardState = new HardState(Int64(header, 32), new NodeId(UInt32(header, 40)));
        Chain = UInt32(header, 44);
        PreviousEnd = Int64(header, 48);
        Incarnation = new LogIncarnation(Int64(header, 64), (RecoveryReason)header[60]);
    }

    public string Name { get; }

    public HardState HardState { get; }

    public LogIncarnation Incarnation { get; }

    /// <summary>Where the records of the segment before end.</summary>
    public long PreviousEnd { get; }

    /// <summary>The checksum that the next record continues.</summary>
    public uint Chain { get; private set; }

    /// <summary>Where the next record begins.</summary>
    public long Offset { get; private set; } = HeaderBytes;

    public bool TryReadNext(out OldRecord record)
    {
        record = default;
        ReadOnlySpan<byte> bytes = RecordAt(Offset, out uint difference);
        if (bytes.IsEmpty || difference != 0 || UInt32(bytes, 4) != Chain) return false;
        record = new OldRecord(
            AddressOf(Offset), (RecordKind)bytes[12], (EntryKind)bytes[13], Int64(bytes, 16), Int64(bytes, 24),
            bytes.Slice(RecordHeaderBytes, (int)UInt32(bytes, 8)).ToArray());
        Chain = record.Kind == RecordKind.Lost ? (uint)record.Term : UInt32(bytes, 0);
        Offset += bytes.Length;
        return true;
    }

    /// <summary>Checks that the data after the last record of the last segment is a torn tail. It may be dropped only if it was never acknowledged.</summary>
    /// <exception cref="InvalidDataException">
    /// A later record shows that the location had been synced, or the record there is intact except for one bit.
    /// </exception>
    public void ThrowUnlessTailIsTorn()
    {
        int length = RecordAt(Offset, out uint difference).Length;
        bool isCorrupted = difference != 0 && (uint.IsPow2(difference) || FlippedBit.Find(length - sizeof(uint), difference) >= 0);
        for (long offset = Offset; !isCorrupted && offset < _reader.Length; offset += Alignment)
        {
            ReadOnlySpan<byte> later = RecordAt(offset, out difference);
            isCorrupted = !later.IsEmpty && difference == 0 && Int64(later, 32) > AddressOf(Offset);
        }

        if (isCorrupted) throw new InvalidDataException($"{Name} is corrupted at offset {Offset}");
    }

    public void Dispose() => _file.Dispose();

    /// <summary>Returns the bytes of a record with its padding, which are valid until the next call, or an empty span if no record begins there.</summary>
    /// <param name="offset">The offset in the file.</param>
    /// <param name="difference">The stored checksum xor the computed one.</param>
    private ReadOnlySpan<byte> RecordAt(long offset, out uint difference)
    {
        difference = 0;
        ReadOnlySpan<byte> header = _reader.Read(offset, (int)Math.Min(RecordHeaderBytes, _reader.Length - offset));
        if (header.Length < RecordHeaderBytes || header[12] == 0 || BinaryPrimitives.ReadUInt16LittleEndian(header[14..]) != (ushort)(0x57A1 ^ _sequence))
            return default;
        long total = (RecordHeaderBytes + (long)UInt32(header, 8) + Alignment - 1) & -Alignment;
        if (total > Math.Min(_reader.Length - offset, Array.MaxLength)) return default;
        ReadOnlySpan<byte> record = _reader.Read(offset, (int)total);
        Span<byte> address = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(address, AddressOf(offset));
        difference = UInt32(record, 0) ^ Crc32C.Compute(record[sizeof(uint)..], Crc32C.Compute(address));
        return record;
    }

    private long AddressOf(long offset) => new LogAddress(_sequence, offset).Packed;

    private static uint UInt32(ReadOnlySpan<byte> bytes, int offset) => BinaryPrimitives.ReadUInt32LittleEndian(bytes[offset..]);

    private static long Int64(ReadOnlySpan<byte> bytes, int offset) => BinaryPrimitives.ReadInt64LittleEndian(bytes[offset..]);
}
