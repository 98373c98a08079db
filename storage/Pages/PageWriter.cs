using System.Buffers;
using System.Buffers.Binary;
using System.IO.Hashing;
using DEngine.Core.Persistence;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Snapshots;

namespace DEngine.Storage.Pages;

/// <summary>Writes the files of pages, one at a time, each durable but for its name. The snapshots' thread.</summary>
internal sealed class PageWriter(IDisk disk, int portionBytes)
{
    /// <summary>Precedes each value that is not in the summary.</summary>
    public const int ChecksumBytes = sizeof(uint);

    /// <summary>Below the size of the collector's large objects.</summary>
    private const int BufferBytes = 64 << 10;

    private readonly byte[] _buffer = new byte[BufferBytes];
    private ArrayBufferWriter<byte> _summary = new();
    private int _buffered;
    private long _end;
    private long _synced;

    /// <param name="number">Of the new page.</param>
    /// <param name="count">Of its versions; 1 and up.</param>
    /// <param name="whole">Gives the record at a position with its value, and its digest.</param>
    /// <exception cref="DiskFullException">Nothing is left of the page.</exception>
    /// <exception cref="StorageDamagedException">A value cannot be read. Nothing is left of the page.</exception>
    public PageHead Write(long number, int count, Func<int, (KeyValueRecord Record, ulong Digest)> whole)
    {
        (_buffered, _end, _synced) = (0, 0, 0);
        _summary.ResetWrittenCount();
        try
        {
            using IDiskFile file = disk.Create(PageName.Of(number));
            for (int slot = 0; slot < count; slot++) Add(file, whole(slot));
            long valueBytes = _end + _buffered;
            Append(file, _summary.WrittenSpan);
            Flush(file);
            if (_synced < _end) SnapshotFiles.Sync(file);
            return new PageHead(number, valueBytes, _summary.WrittenCount, Crc32C.Compute(_summary.WrittenSpan), XxHash3.HashToUInt64(_summary.WrittenSpan));
        }
        catch (IOException error) when (error is DiskFullException or StorageDamagedException)
        {
            disk.Delete(PageName.Of(number));
            throw;
        }
        finally
        {
            if (_summary.Capacity > 4 * portionBytes) _summary = new();
        }
    }

    /// <summary>What a value takes before the summary.</summary>
    public static int StoredBytesOf(int valueLength) => valueLength > KeyValueRecord.ResidentBytesMax ? ChecksumBytes + valueLength : 0;

    private void Add(IDiskFile file, (KeyValueRecord Record, ulong Digest) version)
    {
        (KeyValueRecord record, ulong digest) = version;
        ReadOnlySpan<byte> value = record.Value.Span;
        var fields = new FieldWriter(_summary);
        fields.Bytes(record.KeyBytes).Number(record.ModifyRevision).Number(record.Step).Number(record.Version);
        fields.Number(record.ModifyRevision - record.CreateRevision).Number(record.Lease).Number(value.Length);
        Span<byte> word = stackalloc byte[sizeof(ulong)];
        if (StoredBytesOf(value.Length) == 0)
        {
            fields.Bytes(value);
            return;
        }

        BinaryPrimitives.WriteUInt64LittleEndian(word, digest);
        fields.Bytes(word);
        BinaryPrimitives.WriteUInt32LittleEndian(word, Crc32C.Compute(value));
        Append(file, word[..ChecksumBytes]);
        Append(file, value);
    }

    private void Append(IDiskFile file, ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            int count = Math.Min(bytes.Length, Math.Min(BufferBytes, portionBytes) - _buffered);
            bytes[..count].CopyTo(_buffer.AsSpan(_buffered));
            _buffered += count;
            bytes = bytes[count..];
            if (!bytes.IsEmpty) Flush(file);
        }
    }

    private void Flush(IDiskFile file)
    {
        file.Write(_end, _buffer.AsSpan(0, _buffered));
        (_end, _buffered) = (_end + _buffered, 0);
        if (_end - _synced < portionBytes) return;
        SnapshotFiles.Sync(file);
        _synced = _end;
    }
}
