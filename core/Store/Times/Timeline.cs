using System.Buffers;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;

namespace DEngine.Core.StateMachine.Times;

/// <summary>When the store's revisions were made, as of one entry (L6). It is a function of the log alone. Immutable, so any thread may read it.</summary>
/// <param name="closed">All marks but the newest.</param>
/// <param name="newest">The one that the next change may join.</param>
internal sealed class Timeline(TimeMarks closed, TimeMark newest)
{
    public TimeMarks Closed => closed;

    public TimeMark Newest => newest;

    public int Count => closed.Count + 1;

    /// <summary>The oldest first.</summary>
    public IEnumerable<TimeMark> Marks => closed.Tiers.SelectMany(static tier => tier).Append(newest);

    public TimeMark this[int position] => position == closed.Count ? newest : closed[position];

    /// <summary>Reads what <see cref="ToBytes"/> has written.</summary>
    /// <returns>Null: there are no bytes.</returns>
    /// <exception cref="InvalidDataException">The bytes are no timeline.</exception>
    public static Timeline? Read(ReadOnlyMemory<byte> bytes)
    {
        if (bytes.IsEmpty) return null;
        var fields = new FieldReader(bytes);
        TimeMark before = default;
        var timeline = new Timeline(TimeMarks.Of(marksMax => fields.List(marksMax, ReadMark)), ReadMark(fields));
        return fields.IsComplete ? timeline
            : throw new InvalidDataException("The snapshot's revision timestamps cannot be read: a different version of DEngine wrote it.");

        TimeMark ReadMark(FieldReader fields)
        {
            bool isStep = fields.Flags(1)[0];
            long index = before.Index + fields.Number(1, long.MaxValue - before.Index);
            long revision = before.Revision + fields.Number(0, long.MaxValue - before.Revision);
            long firstMs = before.LastMs + fields.Number(0, EntryDate.MsMax - before.LastMs);
            long lastMs = isStep ? fields.Number(1, EntryDate.MsMax) : firstMs + fields.Number(0, EntryDate.MsMax - firstMs);
            return before = new TimeMark(index, revision, firstMs, lastMs, isStep);
        }
    }

    /// <summary>For a snapshot: see docs/internals/snapshot-format.md.</summary>
    public ReadOnlyMemory<byte> ToBytes()
    {
        var bytes = new ArrayBufferWriter<byte>();
        var fields = new FieldWriter(bytes);
        TimeMark before = default;
        foreach (IReadOnlyList<TimeMark> tier in closed.Tiers)
        {
            fields.Number(tier.Count);
            foreach (TimeMark mark in tier) Write(mark);
        }

        Write(newest);
        return bytes.WrittenMemory;

        void Write(TimeMark mark)
        {
            fields.Flags(mark.IsStep)
                .Numbers(mark.Index - before.Index, mark.Revision - before.Revision, mark.FirstMs - before.LastMs, mark.IsStep ? mark.LastMs : mark.LastMs - mark.FirstMs);
            before = mark;
        }
    }

    /// <summary>When a revision was made. An index that changed nothing stands for the last change before it.</summary>
    public TimeAnswer TimeOf(long revision)
    {
        int position = LastWhere(0, Count, mark => mark.Index <= revision);
        while (position >= 0 && this[position].IsStep) position--;
        return position < 0 ? new(TimeVerdict.Span) : new(TimeVerdict.Span, EarlierMs: this[position].FirstMs, LaterMs: this[position].LastMs);
    }

    /// <summary>A binary search among the positions from <paramref name="start"/> to before <paramref name="end"/>, of which the first ones hold.</summary>
    /// <returns>One less than the start if none does.</returns>
    public int LastWhere(int start, int end, Func<TimeMark, bool> holds)
    {
        while (start < end)
        {
            int middle = (start + end) / 2;
            (start, end) = holds(this[middle]) ? (middle + 1, end) : (start, middle);
        }

        return start - 1;
    }
}
