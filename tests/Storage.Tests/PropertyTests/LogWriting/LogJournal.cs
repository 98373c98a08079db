using System.Numerics;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.PropertyTests.LogWriting;

/// <summary>Every header and record of one log, in the order of writing. Durable &lt;= Count.</summary>
internal sealed class LogJournal
{
    private static readonly LogState Empty = new();

    /// <summary>Behind <see cref="Count"/> are those of a write that has not returned: a start may find them.</summary>
    private readonly List<JournalRecord> _records = [];

    public int Count { get; private set; }

    public int Durable { get; private set; }

    public JournalRecord Last => _records[Count - 1];

    public LogState State => Count == 0 ? Empty : Last.After;

    public JournalRecord this[int number] => _records[number];

    /// <summary>A write of records, or the naming of a segment with this header, is about to be tried.</summary>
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

    /// <summary>The log ends after so many.</summary>
    public void CutTo(int count)
    {
        _records.RemoveRange(count, _records.Count - count);
        (Count, Durable) = (count, Math.Min(Durable, count));
    }

    /// <summary>The process has ended: of what was not durable, the log keeps what is on the disk without a break.</summary>
    /// <returns>False: a torn record is one bit away from whole, so that no reader can tell it from damage.</returns>
    public bool TryFindEnd(SimulatedDisk disk)
    {
        // The name of a segment without records may be gone.
        int count = Durable > 0 && _records[Durable - 1].Role == JournalRole.Header ? Durable - 1 : Durable;
        int wrong = 0;
        while (count < _records.Count && (wrong = CountWrongBits(disk, _records[count])) == 0) count++;

        // The others stay in view: a later loss of power may undo what has overwritten them.
        (Count, Durable) = (count, Math.Min(Durable, count));
        return wrong != 1;
    }

    public IEnumerable<JournalRecord> From(int number) => _records.Take(Count).Skip(number);

    /// <summary>The last ones, for messages.</summary>
    public override string ToString() => string.Join(", ", From(Count - 12));

    /// <returns>2: two or more.</returns>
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
