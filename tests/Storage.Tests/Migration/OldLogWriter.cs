using System.Buffers.Binary;
using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal.Format;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Migration;

/// <summary>Writes a directory in log format 1, for histories that the golden directories do not have.</summary>
internal sealed class OldLogWriter
{
    private readonly long _bootId;
    private long _sequence;
    private long _end;
    private long _syncedThrough;
    private uint _chain;

    public OldLogWriter(long bootId = 0)
    {
        _bootId = bootId;
        byte[] identity = [.. "DENGIID1"u8, .. BitConverter.GetBytes(0x1234L)];
        Write("identity", 0, [.. identity, .. BitConverter.GetBytes(Crc32C.Compute(identity))]);
        NextSegment();
    }

    public SimulatedDisk Disk { get; } = new();

    public string Segment => SegmentName.Of(_sequence);

    /// <summary>The offset in <see cref="Segment"/> at which the next record begins.</summary>
    public long End => _end;

    public long Address => (_sequence << 32) | _end;

    public OldLogWriter NextSegment()
    {
        byte[] header = new byte[512];
        "DENGWAL1"u8.CopyTo(header);
        header[12] = 1;
        BinaryPrimitives.WriteInt64LittleEndian(header.AsSpan(16), ++_sequence);
        BinaryPrimitives.WriteUInt32LittleEndian(header.AsSpan(44), _chain);
        BinaryPrimitives.WriteInt64LittleEndian(header.AsSpan(48), _end);
        BinaryPrimitives.WriteInt64LittleEndian(header.AsSpan(64), _bootId);
        BinaryPrimitives.WriteUInt32LittleEndian(header.AsSpan(8), Crc32C.Compute(header.AsSpan(12)));
        Write(Segment, 0, header);
        _end = header.Length;
        return Sync();
    }

    public OldLogWriter Sync()
    {
        _syncedThrough = Address;
        return this;
    }

    public OldLogWriter Entries(long term, long first, long last)
    {
        for (long index = first; index <= last; index++) Record(RecordKind.Entry, index, term, EntryKind.Noop);
        return this;
    }

    public OldLogWriter Register(long index) => Record(RecordKind.Entry, index, 1, EntryKind.RegisterSession);

    public OldLogWriter Command(long index, ulong session, ulong sequence, ulong acknowledgedBelow = 0, long term = 1)
    {
        var envelope = new SessionEnvelope(session, sequence, acknowledgedBelow, "command"u8);
        byte[] payload = new byte[envelope.Size];
        envelope.Write(payload);
        return Record(RecordKind.Entry, index, term, EntryKind.Command, payload);
    }

    public OldLogWriter Record(RecordKind kind, long index, long term, EntryKind entryKind = default, byte[]? payload = null)
    {
        payload ??= [];
        byte[] body =
        [
            .. BitConverter.GetBytes(_chain), .. BitConverter.GetBytes(payload.Length),
            (byte)kind, (byte)entryKind, .. BitConverter.GetBytes((ushort)(0x57A1 ^ _sequence)),
            .. BitConverter.GetBytes(index), .. BitConverter.GetBytes(term),
            .. BitConverter.GetBytes(_syncedThrough), .. payload, .. new byte[-payload.Length & 7],
        ];
        uint checksum = Crc32C.Compute([.. BitConverter.GetBytes(Address), .. body]);
        Write(Segment, _end, [.. BitConverter.GetBytes(checksum), .. body]);
        _chain = kind == RecordKind.Lost ? (uint)term : checksum;
        _end += sizeof(uint) + body.Length;
        return this;
    }

    /// <summary>Writes a snapshot without keys, in which session 1 has the reply to its request 5.</summary>
    public OldLogWriter Snapshot(long term, long index)
    {
        List<byte> file = [.. "ENGSNAP1"u8, .. BitConverter.GetBytes(1L), .. BitConverter.GetBytes(index), .. BitConverter.GetBytes(term)];
        uint checksum = Crc32C.Compute([.. file]);
        file.AddRange(BitConverter.GetBytes(checksum));
        Chunk(
            1,
        [
            .. BitConverter.GetBytes(1L), .. BitConverter.GetBytes(index), .. BitConverter.GetBytes(4L),
            1, 0, 0, 0, .. BitConverter.GetBytes(5L), .. new byte[8], 2, 0, 0, 0, 9, 9,
        ]);
        Chunk(4, new byte[16]);
        Chunk(3, BitConverter.GetBytes(2L));
        Write($"snapshot-{index:x16}-{term:x16}.snap", 0, [.. file]);
        return this;

        void Chunk(int section, byte[] payload)
        {
            byte[] head = [.. BitConverter.GetBytes(payload.Length), .. BitConverter.GetBytes(section)];
            checksum = Crc32C.Compute([.. head, .. payload], checksum);
            file.AddRange([.. head, .. BitConverter.GetBytes(checksum), .. payload]);
        }
    }

    public void Write(string name, long offset, byte[] bytes)
    {
        using IDiskFile file = Disk.Exists(name) ? Disk.Open(name) : Disk.Create(name);
        file.Write(offset, bytes);
    }
}
