using System.Buffers;
using System.Buffers.Binary;
using System.IO.Hashing;
using DEngine.Core.Persistence;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Snapshots;

namespace DEngine.Storage.Pages;

/// <summary>
/// Writes page files, one at a time. The content of a written file is durable, but its name is not until the directory is synced. Use it only on the snapshot
/// thread.
/// </summary>
internal sealed class PageWriter(IDisk disk, int portionBytes)
{
    /// <summary>The size of the checksum that precedes each value that is stored outside the page's summary.</summary>
    public const int ChecksumBytes = sizeof(uint);

    /// <summary>The buffer size, which is below the threshold of the large object heap.</summary>
    private const int BufferBytes = 64 << 10;

    private readonly byte[] _buffer = new byte[BufferBytes];
    private ArrayBufferWriter<byte> _summary = new();
    private int _buffered;
    private long _end;
    private long _synced;

    /// <param name="number">The number of the new page.</param>
    /// <param name="count">The number of versions in the page, at least 1.</param>
    /// <param name="versions">Exactly <paramref name="count"/> versions with their values, in address order.</param>
    /// <exception cref="DiskFullException">The disk is full. The partial page has been deleted.</exception>
    /// <exception cref="StorageDamagedException">A value cannot be read. The partial page has been deleted.</exception>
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

            Invariant.Holds(page.LiveCount == count, "a new page contains every version that it was created for", page.LiveCount, count);
            long valueBytes = _end + _buffered;
            Append(file, _summary.WrittenSpan);
            Flush(file);
            if (_synced < _end) SnapshotFiles.Sync(file);
            page.Head =
                new PageHead(number, valueBytes, _summary.WrittenCount, Crc32C.Compute(_summary.WrittenSpan), XxHash3.HashToUInt64(_summary.WrittenSpan));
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

    /// <summary>Returns the number of bytes that a row's value occupies in the part of the file before the summary.</summary>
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
