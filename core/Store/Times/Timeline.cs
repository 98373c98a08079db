using System.Buffers;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;

namespace DEngine.Core.StateMachine.Times;

/// <summary>
/// Records when the store's revisions were created, as of one entry (L6). It is a list of marks, each of which records the dates of consecutive changes, or
/// a jump (step) of the cluster's date. It depends only on the log. Immutable, so any thread may read it.
/// </summary>
/// <param name="closed">All marks but the newest.</param>
/// <param name="newest">The newest mark, which the next change may be merged into.</param>
internal sealed class Timeline(TimeMarks closed, TimeMark newest)
{
    public TimeMarks Closed => closed;

    public TimeMark Newest => newest;

    public int Count => closed.Count + 1;

    /// <summary>All marks, oldest first.</summary>
    public IEnumerable<TimeMark> Marks => closed.Tiers.SelectMany(static tier => tier).Append(newest);

    public TimeMark this[int position] => position == closed.Count ? newest : closed[position];

    /// <summary>Reads what <see cref="ToBytes"/> has written.</summary>
    /// <returns>The timeline, or null if the bytes are empty.</returns>
    /// <exception cref="InvalidDataException">The bytes are not a valid timeline.</exception>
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

    /// <summary>Encodes the timeline for a snapshot. See docs/internals/snapshot-format.md.</summary>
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
                .Numbers(mark.Index - before.Index, mark.Revision - before.Revision, mark.FirstMs - before.LastMs, mark.IsStep
                    ? mark.LastMs
                    : mark.LastMs - mark.FirstMs);
            before = mark;
        }
    }

    /// <summary>Returns the time span in which a revision was created. For an index that changed nothing, it uses the last change before that index.</summary>
    public TimeResponse TimeOf(long revision)
    {
        int position = LastWhere(0, Count, mark => mark.Index <= revision);
        while (position >= 0 && this[position].IsStep) position--;
        return position < 0 ? new(TimeResultKind.Span) : new(TimeResultKind.Span, EarlierMs: this[position].FirstMs, LaterMs: this[position].LastMs);
    }

    /// <summary>
    /// Returns the last position from <paramref name="start"/> up to but excluding <paramref name="end"/> that satisfies a predicate, by binary search. The
    /// positions that satisfy it must come first.
    /// </summary>
    /// <returns>The position, or one less than <paramref name="start"/> if no position satisfies the predicate.</returns>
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
