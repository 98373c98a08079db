using System.Buffers;
using DEngine.Core.Persistence;
using DEngine.Core.Replication;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Snapshots;

namespace DEngine.Storage.Pages;

/// <summary>
/// Stores each block of a leader's backlog in a scratch file. These files are separate from the log, so they work with every kind of log, and do not slow down
/// startup.
/// </summary>
internal sealed class BacklogFiles(IDisk disk, PageOptions options) : IBacklogFiles
{
    private readonly SortedDictionary<long, (int Length, uint Checksum)> _blocks = [];
    private ArrayBufferWriter<byte> _bytes = new();

    public int BlockBytes => options.PortionBytes;

    public void Write(long block, Entry[] entries)
    {
        _bytes.ResetWrittenCount();
        var fields = new FieldWriter(_bytes);
        foreach (Entry entry in entries)
            fields.Number(entry.Term).Number(entry.Index).Byte((byte)entry.Kind).Number((long)entry.Stamp.Value).Bytes(entry.Payload.Span);

        if (disk.FreeBytes - options.Floors.BacklogFiles < 2L * _bytes.WrittenCount) return;
        try
        {
            using IDiskFile file = disk.Create(NameOf(block));
            file.Write(0, _bytes.WrittenSpan);

            // This sync is not for durability. Without it, the log's next sync would wait for all the data that had accumulated.
            SnapshotFiles.Sync(file);
            _blocks[block] = (_bytes.WrittenCount, Crc32C.Compute(_bytes.WrittenSpan));
        }
        catch (DiskFullException)
        {
            disk.Delete(NameOf(block));
        }
    }

    public Entry[]? Read(long block)
    {
        if (!_blocks.TryGetValue(block, out (int Length, uint Checksum) known)
            || ScratchFile.TryRead(disk, NameOf(block), 0, known.Length, known.Checksum) is not { } bytes) return null;
        List<Entry> entries = [];
        for (var fields = new FieldReader(bytes); !fields.IsAtEnd;)
        {
            (var position, var kind, var stamp) =
                (new LogPosition(fields.Number(), fields.Number()), (EntryKind)fields.Byte(), new EntryStamp((ulong)fields.Number()));
            entries.Add(new Entry(position, kind, fields.Bytes(), stamp));
        }

        return [.. entries];
    }

    public void DropBefore(long block)
    {
        foreach (long dropped in _blocks.Keys.TakeWhile(number => number < block).ToArray())
        {
            _blocks.Remove(dropped);
            disk.Delete(NameOf(dropped));
        }

        if (_blocks.Count == 0) _bytes = new();
    }

    private static string NameOf(long block) => PageName.Scratch("backlog", block);
}
