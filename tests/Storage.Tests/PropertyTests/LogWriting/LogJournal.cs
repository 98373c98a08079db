using System.Numerics;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.PropertyTests.LogWriting;

/// <summary>
/// The test's own list of every header and record that one log has written, in order. The first Count of them are written, and the first
/// Durable of those are also synced.
/// </summary>
internal sealed class LogJournal
{
    private static readonly LogState Empty = new();

    /// <summary>The records from <see cref="Count"/> onward belong to a write that has not returned, and a startup may still find them.</summary>
    private readonly List<JournalRecord> _records = [];

    public int Count { get; private set; }

    public int Durable { get; private set; }

    public JournalRecord Last => _records[Count - 1];

    public LogState State => Count == 0 ? Empty : Last.After;

    public JournalRecord this[int number] => _records[number];

    /// <summary>Registers a write of records, or the rename of a segment with this header, that is about to be attempted.</summary>
    public void Propose(long segment, long offset, ReadOnlySpan<byte> bytes)
    {
        _records.RemoveRange(Count, _records.Count - Count);
        for (LogState state = State; !bytes.IsEmpty; state = _records[^1].After)
        {
            int length = offset == 0 ? bytes.Length : (JournalRecord.HeadBytes + BitConverter.ToInt32(bytes[8..]) + 7) & ~7;
            _records.Add(new JournalRecord(segment, offset, bytes[..length].ToArray(), state));
            offset += length;
            bytes = bytes[length..];
        }
    }

    public void Accept() => Count = _records.Count;

    public void OnSynced() => Durable = Count;

    /// <summary>Truncates the journal to the given number of records.</summary>
    public void CutTo(int count)
    {
        _records.RemoveRange(count, _records.Count - count);
        (Count, Durable) = (count, Math.Min(Durable, count));
    }

    /// <summary>Finds the log's end after the process has ended. The log keeps the non-durable records that are on the disk without a gap.</summary>
    /// <returns>False if a torn record is one bit away from being intact, so that no reader can distinguish it from corruption.</returns>
    public bool TryFindEnd(SimulatedDisk disk)
    {
        // The name of a segment without records may be gone.
        int count = Durable > 0 && _records[Durable - 1].Role == JournalRole.Header ? Durable - 1 : Durable;
        int wrong = 0;
        while (count < _records.Count && (wrong = CountWrongBits(disk, _records[count])) == 0) count++;

        // The later records are kept in the list, because a later power loss may undo the write that has overwritten them.
        (Count, Durable) = (count, Math.Min(Durable, count));
        return wrong != 1;
    }

    public IEnumerable<JournalRecord> From(int number) => _records.Take(Count).Skip(number);

    /// <summary>Lists the last records, for failure messages.</summary>
    public override string ToString() => string.Join(", ", From(Count - 12));

    /// <returns>The number of bits that differ on the disk, where 2 means two or more.</returns>
    public static int CountWrongBits(SimulatedDisk disk, JournalRecord record)
    {
        byte[] found = new byte[record.Bytes.Length];
        if (disk.Peek(record.FileOn(disk), record.Offset, found) < found.Length) return 2;
        int wrong = 0;
        for (int at = found.AsSpan().CommonPrefixLength(record.Bytes); at < found.Length && wrong < 2; at++)
            wrong += BitOperations.PopCount((uint)(found[at] ^ record.Bytes[at]));
        return Math.Min(wrong, 2);
    }
}
