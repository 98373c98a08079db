using System.Buffers;
using System.Buffers.Binary;
using System.IO.Hashing;
using DEngine.Core.Persistence;
using DEngine.Core.StateMachine.KeyValue;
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
    /// <param name="versions">So many, in order of address, with their values.</param>
    /// <exception cref="DiskFullException">Nothing is left of the page.</exception>
    /// <exception cref="StorageDamagedException">A value cannot be read. Nothing is left of the page.</exception>
    public Page Write(long number, int count, IEnumerable<LoadedRow> versions)
    {
        (_buffered, _end, _synced) = (0, 0, 0);
        _summary.ResetWrittenCount();
        try
        {
            using IDiskFile file = disk.Create(PageName.Of(number));
            var page = new Page(number, count);
            foreach (LoadedRow version in versions)
            {
                page.Add(version.Row);
                Add(file, version.Row, version.Value.Span);
            }

            Invariant.Holds(page.LiveCount == count, "a new page has every version that it is made for", page.LiveCount, count);
            long valueBytes = _end + _buffered;
            Append(file, _summary.WrittenSpan);
            Flush(file);
            if (_synced < _end) SnapshotFiles.Sync(file);
            page.Head = new PageHead(number, valueBytes, _summary.WrittenCount, Crc32C.Compute(_summary.WrittenSpan), XxHash3.HashToUInt64(_summary.WrittenSpan));
            return page;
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
    public static int StoredBytesOf(in Row record) => record.HasLongValue ? ChecksumBytes + record.ValueLength : 0;

    private void Add(IDiskFile file, in Row record, ReadOnlySpan<byte> value)
    {
        _summary.Write(record.Encoded);
        if (!record.HasLongValue) return;
        Span<byte> checksum = stackalloc byte[ChecksumBytes];
        BinaryPrimitives.WriteUInt32LittleEndian(checksum, Crc32C.Compute(value));
        Append(file, checksum);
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
