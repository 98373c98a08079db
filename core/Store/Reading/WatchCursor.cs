using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Primitives;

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

    private readonly ChangeSearch _search = new(request.Keys);
    private int _offset = request.Offset;
    private long _walked;

    /// <summary>Since it last searched, or had caught up.</summary>
    private long _misses;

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

    /// <summary>Adds the next batches, each of one page at most, and moves behind them. Anything but <see cref="StoreStatus.Ok"/> ends the watch.</summary>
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

            WatchBatch? batch = ReadRevision(root, ref position, ref bytes);
            if (batch is not null) output.Add(batch);
            if (batch is { More: true }) return StoreStatus.Ok;
            if (revision > _search.Through) _misses += Work - before - (batch?.Events.Count ?? 0);
            NeedsTrees = _misses > missesMax && changes.Count - position > missesMax;
        }

        if (NeedsTrees || position == changes.Count) _misses = 0;
        (NextRevision, _offset) = (position < changes.Count ? changes[position].Revision : root.AppliedIndex + 1, 0);
        return StoreStatus.Ok;
    }

    private WatchBatch? ReadRevision(PublishedRoot root, ref int position, ref long bytes)
    {
        ChangeList changes = root.Changes;
        long revision = changes[position].Revision;
        (List<KeyEvent>? events, long before) = (null, bytes);
        for (int ordered = position + ChangeList.UnorderedMax(root.Limits); position < changes.Count && changes[position].Revision == revision;
            position = position < ordered ? position + 1 : _search.NextInRevision(changes, position))
        {
            _walked++;
            Row record = changes[position].Record;
            if (!Matches(record)) continue;
            Row? replaced = request.Options.WithPrevious ? changes[position].Replaced : null;
            long size = BytesOf(record) + (replaced is null ? 0 : BytesOf(replaced.Value));
            if (events is not null && (events.Count == StoreLimits.PageEntriesMax || bytes - before + size > StoreLimits.PageBytesMax))
            {
                (NextRevision, _offset) = (revision, position - changes.PositionOf(revision));
                return new WatchBatch(revision, events) { Offset = _offset };
            }

            bytes += size;
            KeyValueEntry? previous = replaced is { } old ? LoadedRow.ToEntry(old, root.Values.Load(old)) : null;
            (events ??= []).Add(new(record.IsTombstone ? KeyEventType.Delete : KeyEventType.Put, LoadedRow.ToEntry(record, root.Values.Load(record)), previous));
        }

        return events is null ? null : new WatchBatch(revision, events);
    }

    private static long BytesOf(in Row row) => RangeReader.EntryBytes + VersionedKeys.BytesOf(row);
}
