using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// A watch's place in the list of changes. It holds no event: whatever it has not delivered is in history, so a slow watcher needs no queue, and one that has
/// fallen behind a compaction is told so. Replicas have the same list, so a watch goes on at any of them (V1). One thread at a time, off the loop.
/// </summary>
/// <param name="request">With a first revision of 1 or more.</param>
/// <param name="missesMax">Changes of other keys that it walks over before it searches for its own. A search costs the writer copies of paths.</param>
internal sealed class WatchCursor(WatchRequest request, int missesMax = 1024)
{
    /// <summary>The <see cref="Work"/> after which a read begins no further revision, so that it keeps its thread for a short time only.</summary>
    private const int ReadWorkMax = 65_536;

    /// <summary>A read begins no further revision once it has so many bytes, for a reader that stalls keeps what it has read.</summary>
    private const int ReadBytesMax = 32 << 10;

    /// <summary>The objects of a batch, beside its weight.</summary>
    private const int BatchBytes = 256;

    private readonly ChangeSearch _search = new(request.Keys);
    private int _offset = request.Offset;
    private long _walked;

    /// <summary>Since it last searched, or had caught up.</summary>
    private long _misses;

    /// <summary>Is asked for each batch before its values are read; null: all are read.</summary>
    public IAnswerMemory? Memory { get; init; }

    /// <summary>Everything before this revision has been delivered.</summary>
    public long NextRevision { get; private set; } = request.Options.FromRevision;

    /// <summary>The next read looks at the trees, so its state has to be held. No other read does.</summary>
    public bool NeedsTrees { get; private set; }

    /// <summary>Records that it has looked at.</summary>
    public long Work => _walked + _search.Work;

    /// <summary>Whether the watch asks for a change.</summary>
    public bool Matches(in Row record) =>
        !(record.IsTombstone ? request.Options.SkipDeletes : request.Options.SkipPuts) && request.Keys.Contains(record.KeyBytes);

    /// <summary>Whether a read of this state would go on.</summary>
    public bool IsBehind(PublishedRoot root) => NextRevision <= root.AppliedIndex;

    /// <summary>
    /// The batch without events behind which the watch goes on. Before a start in the future it claims more than the store has, and rightly: the watch wants
    /// nothing older, and a caller that resumed from the store's revision would get it.
    /// </summary>
    public WatchBatch Progress() => new(NextRevision - (_offset > 0 ? 0 : 1), []) { Offset = _offset };

    /// <summary>Passes over changes of which the caller knows that none matches.</summary>
    public void SkipTo(long revision)
    {
        if (revision > NextRevision) (NextRevision, _offset) = (revision, 0);
    }

    /// <summary>
    /// Adds the next batches, each of one page at most, and moves behind them. A batch that is left unread comes alone. Anything but
    /// <see cref="StoreStatus.Ok"/> ends the watch.
    /// </summary>
    public StoreStatus Read(PublishedRoot root, List<WatchBatch> output)
    {
        (bool searches, NeedsTrees) = (NeedsTrees, false);
        if (!root.Header.HasHistory) return StoreStatus.UpgradeRequired;
        if (NextRevision < root.Header.CompactRevision) return StoreStatus.Compacted;
        if (!IsBehind(root)) return StoreStatus.Ok;
        ChangeList changes = root.Changes;
        int position = changes.PositionOf(NextRevision);
        if (_offset > 0) position += Math.Min(_offset, changes.PositionOf(NextRevision + 1) - position);
        if (searches && position < changes.Count) _search.Run(root, position);
        (long workEnd, long bytesMax, long bytes) = (Work + root.Limits.Of(StepLimit.WatchWork, ReadWorkMax), root.Limits.Of(StepLimit.WatchBytes, ReadBytesMax), 0);

        while (position < changes.Count && Work < workEnd && bytes < bytesMax && !NeedsTrees)
        {
            (long revision, long before) = (changes[position].Revision, Work);
            if (_search.NextRevisionFrom(revision) is var next && next > revision)
            {
                position = changes.PositionOf(next);
                continue;
            }

            Matching found = Match(root, position);
            if (found.Count > 0)
            {
                // Of a revision in several batches either all are read or none, for a face may send them as one.
                int offset = revision == NextRevision ? _offset : 0, weight = WatchWindow.WeightOf(found.Count, found.Bytes);
                bool isRead = Memory is null || (offset == 0 && found.NextOffset == 0 && Memory.TryHold(BatchBytes + weight));
                if (!isRead && bytes > 0) break;
                output.Add(isRead ? Load(root, found) : new WatchBatch(revision, []) { Offset = found.NextOffset, Unread = new(request, offset, found.Count, weight) });
                bytes = isRead ? bytes + found.PageBytes : bytesMax;
            }

            if (found.NextOffset > 0)
            {
                (NextRevision, _offset) = (revision, found.NextOffset);
                return StoreStatus.Ok;
            }

            position = found.End;
            if (revision > _search.Through) _misses += Work - before - found.Count;
            NeedsTrees = _misses > missesMax && changes.Count - position > missesMax;
        }

        if (NeedsTrees || position == changes.Count) _misses = 0;
        (NextRevision, _offset) = (position < changes.Count ? changes[position].Revision : root.AppliedIndex + 1, 0);
        return StoreStatus.Ok;
    }

    /// <summary>Finds the watch's changes in one revision, up to the end of a page. It reads no value.</summary>
    private Matching Match(PublishedRoot root, int position)
    {
        ChangeList changes = root.Changes;
        long revision = changes[position].Revision;
        Matching found = default;
        for (int ordered = position + ChangeList.UnorderedMax(root.Limits); position < changes.Count && changes[position].Revision == revision;
            position = position < ordered ? position + 1 : _search.NextInRevision(changes, position))
        {
            _walked++;
            Row record = changes[position].Record;
            if (!Matches(record)) continue;
            bool hasPrevious = request.Options.WithPrevious && record.ReplacedAddress != 0;
            int bytes = (int)(VersionedKeys.BytesOf(record) + (hasPrevious ? VersionedKeys.BytesOf(root.Rows[record.ReplacedAddress]) : 0));
            int pageBytes = bytes + (RangeReader.EntryBytes * (hasPrevious ? 2 : 1));
            if (found.Count == StoreLimits.PageEntriesMax || (found.Count > 0 && found.PageBytes + pageBytes > StoreLimits.PageBytesMax))
                return found with { NextOffset = position - changes.PositionOf(revision) };
            if (found.Count++ == 0) found.First = position;
            else (found.Further ??= []).Add(position);
            (found.Bytes, found.PageBytes) = (found.Bytes + bytes, found.PageBytes + pageBytes);
        }

        return found with { End = position };
    }

    private WatchBatch Load(PublishedRoot root, in Matching found)
    {
        WatchBatch first = BatchAt(root, found.First);
        if (found is { Further: null, NextOffset: 0 }) return first;
        List<KeyEvent> events = new(found.Count) { first.Events[0] };
        foreach (int position in found.Further ?? []) events.Add(BatchAt(root, position).Events[0]);
        return new WatchBatch(first.Revision, events) { Offset = found.NextOffset };
    }

    private WatchBatch BatchAt(PublishedRoot root, int position) => root.Shared!.Events.BatchOf(root.Changes[position], request.Options.WithPrevious, root.Values);

    /// <summary>The changes of one batch.</summary>
    /// <param name="Count">How many.</param>
    /// <param name="First">The position of the first.</param>
    /// <param name="Further">The positions of the others; null: there are none.</param>
    /// <param name="Bytes">Of their keys and values.</param>
    /// <param name="PageBytes">The same as a page counts them.</param>
    /// <param name="NextOffset">See <see cref="WatchBatch.Offset"/>.</param>
    /// <param name="End">The position behind the revision, if that is complete.</param>
    private record struct Matching(int Count, int First, List<int>? Further, int Bytes, long PageBytes, int NextOffset, int End);
}
