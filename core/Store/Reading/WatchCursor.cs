using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// A watch's position in the list of changes. It holds no events: everything that it has not delivered is in the history, so a slow watcher needs no queue, and
/// a watcher that falls behind a compaction gets an error. All replicas have the same list, so a watch can resume on any of them (V1). Use it from one thread
/// at a time, outside the event loop.
/// </summary>
/// <param name="request">The watch request, whose first revision must be at least 1.</param>
/// <param name="missesMax">
/// The number of changes to other keys that the cursor scans before it searches for its own keys instead. A search forces the writer to copy tree paths.
/// </param>
internal sealed class WatchCursor(WatchRequest request, int missesMax = 1024)
{
    /// <summary>The amount of <see cref="Work"/> after which a read starts no further revision, so that it occupies its thread only briefly.</summary>
    private const int ReadWorkMax = 65_536;

    /// <summary>The number of bytes after which a read starts no further revision. It bounds the memory that a stalled reader holds.</summary>
    private const int ReadBytesMax = 32 << 10;

    /// <summary>The memory overhead of a batch's objects, in addition to its weight.</summary>
    private const int BatchBytes = 256;

    private readonly ChangeSearch _search = new(request.Keys);
    private int _offset = request.Offset;
    private long _walked;

    /// <summary>The work spent on changes to other keys since the cursor last searched or was caught up.</summary>
    private long _misses;

    /// <summary>The memory budget that is asked before the values of each batch are read, or null to read all values.</summary>
    public IResponseMemory? Memory { get; init; }

    /// <summary>Everything before this revision has been delivered.</summary>
    public long NextRevision { get; private set; } = request.Options.FromRevision;

    /// <summary>Whether the next read accesses the trees, so that the caller must hold its state. No other read accesses them.</summary>
    public bool NeedsTrees { get; private set; }

    /// <summary>The number of records that have been visited.</summary>
    public long Work => _walked + _search.Work;

    /// <summary>Returns true if a change matches the watch's keys and filters.</summary>
    public bool Matches(in Row record) =>
        !(record.IsTombstone ? request.Options.SkipDeletes : request.Options.SkipPuts) && request.Keys.Contains(record.KeyBytes);

    /// <summary>Returns true if reading this state would advance the cursor.</summary>
    public bool IsBehind(PublishedRoot root) => NextRevision <= root.AppliedIndex;

    /// <summary>
    /// Returns a batch without events that reports the position after which the watch continues. If the watch starts at a future revision, this position is
    /// beyond the store's revision. That is intended: the watch wants no older changes, and a caller that resumed from the store's revision would get them.
    /// </summary>
    public WatchBatch Progress() => new(NextRevision - (_offset > 0 ? 0 : 1), []) { Offset = _offset };

    /// <summary>Skips to a revision. The caller must know that none of the skipped changes matches.</summary>
    public void SkipTo(long revision)
    {
        if (revision > NextRevision) (NextRevision, _offset) = (revision, 0);
    }

    /// <summary>
    /// Adds the next batches, each of at most one page, and advances past them. A batch whose values are left unread is always returned alone. Any result other
    /// than <see cref="StoreStatus.Ok"/> ends the watch.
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
        (long workEnd, long bytesMax, long bytes) =
            (Work + root.Limits.Of(StepLimit.WatchWork, ReadWorkMax), root.Limits.Of(StepLimit.WatchBytes, ReadBytesMax), 0);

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
                // If a revision spans several batches, either all or none of them are read, because a front end may send them as one message.
                int offset = revision == NextRevision ? _offset : 0, weight = WatchWindow.WeightOf(found.Count, found.Bytes);
                bool isRead = Memory is null || (offset == 0 && found.NextOffset == 0 && Memory.TryHold(BatchBytes + weight));
                if (!isRead && bytes > 0) break;
                output.Add(isRead
                    ? Load(root, found)
                    : new WatchBatch(revision, []) { Offset = found.NextOffset, Unread = new(request, offset, found.Count, weight) });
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

    private WatchBatch BatchAt(PublishedRoot root, int position) =>
        root.Shared!.Events.BatchOf(root.Changes[position], request.Options.WithPrevious, root.Values);

    /// <summary>The changes of one batch.</summary>
    /// <param name="Count">The number of changes.</param>
    /// <param name="First">The position of the first change.</param>
    /// <param name="Further">The positions of the other changes, or null if there are none.</param>
    /// <param name="Bytes">The total size of the changes' keys and values.</param>
    /// <param name="PageBytes">The size of the changes as it counts toward the page limit.</param>
    /// <param name="NextOffset">See <see cref="WatchBatch.Offset"/>.</param>
    /// <param name="End">The position after the revision's last change, if the batch completes the revision.</param>
    private record struct Matching(int Count, int First, List<int>? Further, int Bytes, long PageBytes, int NextOffset, int End);
}
