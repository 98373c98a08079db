using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Storage.Wal.Format;
using DEngine.Storage.Wal.Recovery;

namespace DEngine.Storage.Wal;

/// <content>
/// Handles corruption that is found while the node runs. Whatever a checksum can locate is repaired. Anything else is still in the node's memory, so the
/// segment is closed, and is dropped with its entries as soon as a snapshot covers them (Y4). Until then, a restart would find the corruption and treat it as
/// such.
/// </content>
public sealed partial class WriteAheadLog
{
    private readonly HashSet<long> _corrupted = [];
    private readonly LogScrub _scrub;

    /// <summary>
    /// The index after the snapshot for which the log was emptied, or 0 if the log has entries or is not based on a snapshot that is known to exist.
    /// </summary>
    private long _restartsAt;

    /// <inheritdoc/>
    public ScrubStep Scrub(int bytesMax)
    {
        OpenSegment open = Usable();
        try
        {
            // A repair syncs, so wait for a background sync first.
            open.WaitForSync();
            bool isAhead = _scrub.TryFind(_closed, Durable(open), _corrupted, out SegmentSummary segment);
            ScrubStep step = isAhead ? _scrub.Step(segment, segment.Sequence == open.Sequence, bytesMax) : EndPass();
            if (step.Damage.Length > 0) _corrupted.Add(segment.Sequence);
            return step with { DropThrough = TryIsolate(isNews: step.Damage.Length > 0 || step.EndsPass) };
        }
        catch (DiskFullException)
        {
            // There is no space even to overwrite. The next pass finds the corruption again.
            return new ScrubStep(bytesMax, EndsPass: false);
        }
        catch (IOException)
        {
            Fail();
            throw;
        }
    }

    /// <summary>Returns the synced part of the segment that is being written to, which never changes again.</summary>
    private SegmentSummary Durable(OpenSegment open)
    {
        long end = _syncedThrough.Sequence == open.Sequence ? _syncedThrough.Offset : SegmentHeader.Bytes;
        return new SegmentSummary(open.Header, end, open.HighestIndex);
    }

    private ScrubStep EndPass()
    {
        _scrub.Begin();
        bool isRepaired = _hardStates.Repair();
        return new ScrubStep(2 * HardStateFile.SlotBytes, EndsPass: true, isRepaired ? $"{HardStateFile.Name}, the copy of the term and vote" : "");
    }

    private long TryIsolate(bool isNews)
    {
        try
        {
            return Isolate(isNews);
        }
        catch (DiskFullException)
        {
            // The next step retries this.
            return 0;
        }
    }

    /// <summary>Whether a segment is corrupted, or has to be dropped for a corrupted segment to be dropped.</summary>
    private bool MustBeDropped(SegmentSummary segment) => _corrupted.Count > 0 && segment.Sequence <= _gaps.LastToRemove(_corrupted.Max());

    /// <summary>
    /// Returns the highest index that keeps a segment in the log. Superseded entries, whose indexes the log may never reach again, do not keep a corrupted
    /// segment, because the later segments replay without them.
    /// </summary>
    private long HighestNeeded(SegmentSummary segment) => MustBeDropped(segment) ? Math.Min(segment.HighestIndex, _extent.Last) : segment.HighestIndex;

    /// <summary>
    /// Closes a corrupted segment, so that nothing more is written to it, and drops it when its entries are not needed. After a crash at any point, startup
    /// finds either the corrupted segment or a durable record that it is not needed.
    /// </summary>
    /// <returns>The last entry that has to leave the log before the segment can be dropped, or 0 if there is none or it has already been reported.</returns>
    private long Isolate(bool isNews)
    {
        if (_corrupted.Count == 0) return 0;
        OpenSegment open = Usable();
        if (_gaps.LastToRemove(_corrupted.Max()) >= open.Sequence) open = Rotate(open);
        long highest = 0;
        foreach (SegmentSummary segment in _closed)
        {
            if (MustBeDropped(segment)) highest = Math.Max(highest, HighestNeeded(segment));
        }

        if (highest >= _extent.First) return isNews ? highest : 0;

        // Nothing can be dropped while the corrupted segment waits for lost entries to be restored from a peer. If that segment holds the record that the
        // log begins after a snapshot, the drop record must carry that index instead, so that it is not lost with the segment (K2).
        if (CountDroppable(open, _extent.First) > 0) DropSegments(open, Math.Max(_extent.First, _restartsAt));
        return 0;
    }
}
