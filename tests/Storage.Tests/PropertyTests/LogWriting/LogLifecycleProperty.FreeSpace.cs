using DEngine.Core.Persistence;

namespace DEngine.Storage.Tests.PropertyTests.LogWriting;

/// <content>Checks drops, which remove the entries and segments that a snapshot has replaced, and the space that they free (D7, S3).</content>
internal sealed partial class LogLifecycleProperty
{
    private const long NotClosed = long.MaxValue;

    /// <summary>
    /// The range of segments from the one with a gap (a lost entry) to the one in which the gap was closed, or the default if there is no gap.
    /// The log may drop these segments only all together.
    /// </summary>
    private (long From, long Through) _gapSpan;

    /// <summary>
    /// Whether the log may keep more segments than the model expects. A startup has found that an entry is lost which had replaced earlier
    /// entries, so the log may still treat the segments of those earlier entries as needed.
    /// </summary>
    private bool _mayKeepMore;

    /// <summary>
    /// Whether the log must, or may, write a drop record at the next request for space. That is the case after it has closed a segment early,
    /// but had no space for the drop record.
    /// </summary>
    private (bool Must, bool May) _pendingDrop;

    /// <summary>The size of a new segment, as a drop estimates it.</summary>
    private long SuccessorBytes => JournalRecord.HeaderBytes + Math.Min(_options.SegmentBytes, _options.ZeroAheadBytes);

    private long NewFileBytes => Math.Min(_options.SegmentBytes, JournalRecord.HeaderBytes + _options.ZeroAheadBytes);

    private bool HasGapSpan => _gapSpan.From >= State.FirstSegment;

    /// <summary>Whether closed segments can be dropped only together with the open one.</summary>
    private bool IsHeldBack => HasGapSpan && _gapSpan.From < _gapSpan.Through && _gapSpan.Through == _journal.Last.Segment;

    private void CloseGap()
    {
        if (_gapSpan.Through == NotClosed) _gapSpan.Through = _journal.Last.Segment;
    }

    private void GenerateFreeBytes() => _watch.FreeBytes = _random.Chance(0.3) ? long.MaxValue
        : Pick(4L * _options.SegmentBytes, 2 * SuccessorBytes, 3 * SuccessorBytes, NewFileBytes, 1) + Pick(0, 0, 1, -1);

    private long GenerateDrop()
    {
        long least = State.CoveredBefore, next = State.Next;
        if (least > State.First) return least;
        return _random.Next(10) switch
        {
            < 3 => next,
            < 5 => Math.Max(least, next - 1),
            < 6 => least,
            < 7 when State.Gap is null => next + _random.Next(3),
            _ => _random.Between(least, next),
        };
    }

    private Outcome Drop(long index) => Write(new PersistBatch { DropBefore = index });

    /// <summary>Returns the first segment that must be kept if the entries before an index are not needed.</summary>
    private long FirstToKeep(LogState state, long index, long lastSegment)
    {
        long first = lastSegment;
        foreach (JournalRecord entry in state.Entries)
        {
            if (entry.Index >= index) first = Math.Min(first, entry.Segment);
        }

        return _gapSpan.From >= state.FirstSegment && _gapSpan.From < first && first <= _gapSpan.Through ? _gapSpan.From : first;
    }

    /// <summary>Checks that a drop removes exactly the segments that nothing needs.</summary>
    private void CheckDrop(JournalRecord drop)
    {
        long due = FirstToKeep(drop.Before, drop.Index, drop.Segment);
        if (drop.Term > due || (drop.Term < due && !_mayKeepMore)) throw Broken($"writes {drop}; the first segment that it needs is {due}");
    }

    /// <param name="index">The first index that is still needed.</param>
    /// <param name="isAlone">Whether the batch contains only the drop.</param>
    private void CheckDropped(long index, bool isAlone)
    {
        JournalRecord before = _journal[_before.Count - 1];
        JournalRecord? drop = _journal.From(_before.Count).FirstOrDefault(record => record.Role == JournalRole.Drop);
        bool isNews = index > before.After.First, freesSpace = FirstToKeep(before.After, index, before.Segment) > before.After.FirstSegment;
        if (drop is null ? isNews || (freesSpace && !_mayKeepMore) : drop.Index != index || (NoneRejected && !isNews && !freesSpace))
            throw Broken($"is told that entries before {index} are not needed, and writes {drop?.ToString() ?? "nothing"}");
        if (!isAlone) return;
        RecordDurable();
        if (!_watch.HasRejected) CheckSegmentFiles();
        if (drop is null || !NoneRejected) return;
        if (drop.Segment != before.Segment && before.End + drop.Bytes.Length <= ControlRecordLimit) throw Broken("closes a segment that has room for a drop");

        // A large segment without needed entries is dropped when free space is low, if its successor fits next to it.
        bool isWorthIt = drop.End > 2 * SuccessorBytes && _watch.FreeBytes < 4L * _options.SegmentBytes && _watch.FreeBytes > 2 * SuccessorBytes;
        bool isWrong = _journal.Last.Segment > drop.Segment
            ? !isWorthIt || Array.Exists(State.Entries, entry => entry.Segment == drop.Segment)
            : isWorthIt && !_mayKeepMore && State is { Entries: [], Gap: null };
        if (isWrong) throw Broken($"errs in whether it closes the segment of {drop}, with {_watch.FreeBytes} bytes free");
    }

    private void CheckSegmentFiles()
    {
        if (_watch.CountFiles(".log") != _journal.Last.Segment - State.FirstSegment + 1 || !_disk.Exists(JournalRecord.FileOf(State.FirstSegment)))
            throw Broken($"needs the segments from {State.FirstSegment} on, and has {string.Join(", ", _disk.Shown())}");
    }

    private void GiveBack()
    {
        if (_random.Chance(0.3)) GenerateFreeBytes();
        LogState state = State;
        bool hasSpace = _watch.FreeBytes >= NewFileBytes || _watch.CountFiles(".old") > 0;
        bool closesEarly = IsHeldBack && state is { First: > 1, Entries: [] } && hasSpace;
        bool canDrop = state.First > 1 && FirstToKeep(state, state.First, _journal.Last.Segment) > state.FirstSegment;
        if (Call(_log!.GiveBack) != Outcome.Done) return;
        bool hasWritten = _journal.Count > _before.Count, hasDropped = State.FirstSegment > state.FirstSegment;
        bool isSure = !_mayKeepMore && !_watch.HasStrayFile;
        if (isSure && (hasWritten ? !closesEarly && !(_pendingDrop.May && canDrop) : NoneRejected && (closesEarly || (_pendingDrop.Must && canDrop))))
            throw Broken($"errs in whether it gives up segments that a gap holds back, with {_watch.FreeBytes} bytes free");
        if (hasWritten) _pendingDrop = (_journal.Last.Role == JournalRole.Header && !hasDropped, !NoneRejected);
        if (!NoneRejected) return;
        if (isSure && hasWritten && !hasDropped) throw Broken("closes a segment early, and gives up none");
        CheckSegmentFiles();
        if (!_watch.HasStrayFile && _watch.CountFiles(".old") > 0) throw Broken("is asked for room, and keeps a segment for later use");
    }
}
