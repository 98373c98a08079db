using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal.Format;
using DEngine.Storage.Wal.Recovery;

namespace DEngine.Storage.Wal;

public sealed partial class WriteAheadLog
{
    private const int CutStepBytes = 64 << 10;

    /// <inheritdoc/>
    /// <exception cref="DiskFullException">The disk has no space for the first segment.</exception>
    /// <exception cref="ForeignStorageException">The log belongs to another data directory.</exception>
    /// <exception cref="IOException">The device failed, or the log has a newer format.</exception>
    public LogRecovery Open(Action<Entry> onEntry, LogPosition snapshot = default)
    {
        Invariant.Holds(!_isOpened, "a log is opened once");
        _isOpened = true;
        HardState? copy = _hardStates.Read();
        CheckOwner();
        _files.FinishNaming();
        List<long> sequences = _files.List();
        if (sequences.Count == 0) return Begin();
        LogReplay replay = ReadNeeded(sequences, copy, snapshot);
        bool isNew = replay.RecordCount == 0 && replay.End.Sequence == 1 && !replay.MayLackEnd;

        // The hard-state file, which is the second copy of the term and vote ("the copy" below), is durable before the first segment exists. Without
        // it, a log that looks empty may have had a vote.
        if (!_hardStates.Exists && !_options.IsForReading) throw LogErrors.CopyGone();
        HardState hardState = Newer(replay, copy);
        bool lacksEntries = replay.IsCorrupted && !(replay.IsComplete && LackedNothing(replay, orUnsynced: true));
        LogIncarnation incarnation = replay.Incarnation.Next(_options, lacksEntries || replay.MayLackEnd, _lossMarker.Exists);

        // The log is a stale copy if the hard-state file has an older incarnation number than the directory expects. Nothing else shows that, so the
        // file keeps the old number until the log itself has recorded that it is superseded (Z8).
        bool isOlder = _hardStates.IncarnationNumber > 0 && _hardStates.IncarnationNumber < _options.LifeKnown;
        if (isOlder) (incarnation, _hardStates.IncarnationToWrite) = (incarnation with { Recovery = RecoveryReason.Superseded }, _hardStates.IncarnationNumber);
        LogCompleteness completeness = CompletenessOf(replay, incarnation);
        _committed = copy is null ? 0 : CommittedIn(replay, incarnation);
        try
        {
            Resume(replay, hardState, completeness);
        }
        catch (IOException error) when (error is not DiskFullException)
        {
            Fail();
            throw;
        }

        foreach (ref readonly Entry entry in replay.Entries) onEntry(entry);
        LogPosition last = replay.Entries.IsEmpty ? LogPosition.Origin : replay.Entries[^1].Position;
        _isUsable = true;
        if (replay.Entries.IsEmpty && replay.DroppedBefore <= snapshot.Index + 1) _restartsAt = replay.DroppedBefore;

        // If a segment header had to be rebuilt, a later startup does not trust the vote in it, so the vote is written again as a record.
        bool mustWriteVote = !replay.IsHardStateCertain || hardState != replay.HardState || replay.LostHeaders.Count > 0;
        bool isNews = incarnation != replay.Incarnation || replay.IsCorrupted != lacksEntries || replay.CoveredBefore > 0 || replay.IsTailLost
            || replay.Lost.Count + replay.LostHeaders.Count > 0;
        long firstSegment = replay.Segments[0].Sequence > replay.FirstNeeded ? replay.Segments[0].Sequence : 0;

        // If the gap cannot be filled from peers, the entries after it are given up. The log has to record that with a truncation, because the corrupted
        // segment may be deleted before the later ones, which would then look valid.
        bool isCut = lacksEntries && !IsFillable(completeness);
        if (isNews || mustWriteVote || firstSegment > 0)
            Begin(incarnation, mustWriteVote ? hardState : null, replay.CoveredBefore,
                Math.Max(firstSegment, replay.CoveredBefore > 0 ? replay.FirstNeeded : 0), isCut);

        // The readable entries after a gap may be the last copy, so they stay until a leader's entries have replaced them.
        if (replay.Pieces.Count == 0) _gaps.GiveUp(Usable().Sequence);
        SyncOpening(isCopyOutdated: replay.MayLackEnd || isOlder);
        WriteHeaders(replay.LostHeaders);
        MarkLost(replay.Lost, replay.End);
        _lossMarker.Remove();
        int repairs = replay.Repairs.Count + replay.Headers.Count;
        string corruption = LogErrors.Of(replay);
        return new LogRecovery(
            hardState, last, isNew, replay.TornBytes, incarnation.Recovery, repairs, corruption, replay.Pieces, IsFillable(completeness), replay.DroppedBefore,
            _committed)
        {
            CompleteThroughBeforeTruncation = replay.CompleteThroughBeforeTruncation,
        };
    }

    /// <summary>
    /// Makes the control records that were written while opening the log durable. From then on, the copy of the term and vote describes the actual state.
    /// </summary>
    /// <param name="isCopyOutdated">
    /// Whether the hard-state file still has a placeholder for the log's end, or an old incarnation number. It kept them only until the log had durably
    /// recorded that the node is recovering, so they are overwritten now.
    /// </param>
    private void SyncOpening(bool isCopyOutdated)
    {
        (_isReachWithheld, _hardStates.IncarnationToWrite) = (false, _options.Incarnation);
        Sync();

        // Without this incarnation's record, nothing would show that entries may be acknowledged before they are synced.
        if (_incarnation.AcknowledgesUnsynced) RecordDurableEnd(mustSync: true);
        if (isCopyOutdated) _hardStates.WriteBoth(_syncedThrough);
    }

    private LogReplay ReadNeeded(List<long> sequences, HardState? copy, LogPosition snapshot)
    {
        LogReplay replay = NewReplay();
        if (new NeededSegments(_disk, _hardStates.Reach, _options).TryAll(replay, sequences) is not { } needed) return replay;
        replay = NewReplay();
        replay.Run(needed);
        return replay;

        LogReplay NewReplay() => new(_disk, _hardStates.Reach, _options) { IsReachUncertain = copy is null && _hardStates.Exists, Snapshot = snapshot };
    }

    /// <summary>Creates a new log in a directory that has none.</summary>
    private LogRecovery Begin()
    {
        if (_hardStates.Newest.Term > 0 || _hardStates.Reach != default) throw LogErrors.Gone(_hardStates.Newest);
        if (_options.LifeKnown > 0 && !_options.IsForReading) throw LogErrors.GoneWithCopy();
        _incarnation = default(LogIncarnation).Next(_options, isCorrupted: false, hasFailed: false);
        _hardStates.Open(default, _incarnation.AcknowledgesUnsynced ? LogCompleteness.WholeInMemory : LogCompleteness.Whole, default);
        _files.SyncDirectory();
        _segment = _files.Create(new SegmentHeader(1, 1, default, 0, 0, _incarnation, IsRecycled: false, _options.Owner));
        _files.RemoveLeftovers(firstNeeded: 1);
        _files.SyncDirectory();
        _syncedThrough = _segment.End;
        _isUsable = true;
        _lossMarker.Remove();
        return new LogRecovery(default, LogPosition.Origin, IsNew: true, TornBytes: 0);
    }

    /// <summary>Rejects files that belong to another directory, before anything is changed (Z8).</summary>
    private void CheckOwner()
    {
        if (_options.Owner.IsNone) return;
        foreach ((string file, NodeIdentity owner) in _files.Owners().Append((HardStateFile.Name, _hardStates.Owner)))
        {
            if (!owner.IsNone && owner != _options.Owner) throw LogErrors.Foreign(file, owner, _options.Owner);
        }
    }

    /// <summary>Returns the term and vote from the log or from their copy, whichever is newer, regardless of what has happened to the other (E1).</summary>
    /// <param name="replay">The replay of the log.</param>
    /// <param name="copy">The copy's term and vote, or null if a part of the copy cannot be read.</param>
    private HardState Newer(LogReplay replay, HardState? copy)
    {
        if (!replay.IsHardStateCertain && copy is null && !_options.IsForReading) throw LogErrors.HardState(replay.Corruptions[0]);
        HardState newest = _hardStates.Newest;
        if (_hardStates.Contradicts(replay.HardState)) throw LogErrors.TwoVotes(replay.HardState, newest);
        return replay.HardState.IsOlderThan(newest) ? newest : replay.HardState;
    }

    /// <summary>
    /// Returns how far the log is known to be committed according to the copy, or 0 if that is unknown (D11). The copy is trusted only for the exact log that
    /// it was written with.
    /// </summary>
    private long CommittedIn(LogReplay replay, LogIncarnation incarnation)
    {
        bool isComplete = !replay.IsCorrupted && !replay.IsTailLost && replay.Corruptions.Count == 0;
        long last = replay.Entries.IsEmpty ? 0 : replay.Entries[^1].Index;
        if (!isComplete || incarnation.Recovery is not (RecoveryReason.None or RecoveryReason.UnsyncedLost)) return 0;
        return Math.Min(_hardStates.Committed, Math.Max(last, replay.DroppedBefore - 1));
    }

    /// <summary>
    /// Returns whether the log is complete in the new incarnation, has only a gap that peers may fill, or may lack more. Filling the gap is enough only if
    /// both the log and the hard-state file say that nothing was missing before the corruption (Y5).
    /// </summary>
    private LogCompleteness CompletenessOf(LogReplay replay, LogIncarnation incarnation)
    {
        if (incarnation.Recovery == RecoveryReason.None) return incarnation.AcknowledgesUnsynced ? LogCompleteness.WholeInMemory : LogCompleteness.Whole;
        if (!LackedNothing(replay, orUnsynced: false) || replay.AfterLastGap.IsEmpty) return LogCompleteness.Incomplete;
        return incarnation.AcknowledgesUnsynced ? LogCompleteness.MayBeFilledInMemory : LogCompleteness.MayBeFilled;
    }

    /// <summary>Returns true if, according to both the log and the copy, nothing is missing except what corruption has destroyed.</summary>
    /// <param name="replay">The replay of the log.</param>
    /// <param name="orUnsynced">
    /// Whether to also allow for unsynced entries at the end that were lost in a power failure. The new incarnation records that loss separately.
    /// </param>
    private bool LackedNothing(LogReplay replay, bool orUnsynced) => (_hardStates.Completeness, replay.Incarnation.Recovery) switch
    {
        (LogCompleteness.Whole, RecoveryReason.None) => true,

        // Either opening the log was interrupted between writing the copy and writing the log, or the gap has been filled.
        (LogCompleteness.MayBeFilled, RecoveryReason.None) => true,
        (LogCompleteness.MayBeFilled, RecoveryReason.Damaged) => true,

        // A process's writes survive the process, but not a reboot. A boot ID never recurs, so an equal ID means that there was no reboot in between.
        (LogCompleteness.WholeInMemory, RecoveryReason.None) => IsInMemory(replay.Incarnation, orUnsynced),
        (LogCompleteness.MayBeFilledInMemory, RecoveryReason.None) => IsInMemory(replay.Incarnation, orUnsynced),
        (LogCompleteness.MayBeFilledInMemory, RecoveryReason.Damaged) => IsInMemory(replay.Incarnation, orUnsynced),
        _ => false,
    };

    private bool IsInMemory(LogIncarnation incarnation, bool orUnsynced) =>
        incarnation.AcknowledgesUnsynced && (orUnsynced || (incarnation.BootId == _options.BootId && !_lossMarker.Exists));

    private static bool IsFillable(LogCompleteness completeness) => completeness is LogCompleteness.MayBeFilled or LogCompleteness.MayBeFilledInMemory;

    private void Resume(LogReplay replay, HardState hardState, LogCompleteness completeness)
    {
        _hardState = replay.HardState;
        _isReachWithheld = true;
        _extent = replay.Extent;
        _incarnation = replay.Incarnation;
        _chain = replay.Chain;
        _gaps = replay.Gaps;
        for (int i = 0; i < replay.Segments.Count - 1; i++)
        {
            if (replay.Segments[i].Sequence >= replay.FirstNeeded) _closed.Add(replay.Segments[i]);
        }

        LogAddress end = replay.End;
        IDiskFile file = _disk.Open(SegmentName.Of(end.Sequence));
        _segment = new OpenSegment(file, replay.Segments[^1].Header, end.Offset, file.Length, _options);
        _segment.HighestIndex = replay.Segments[^1].HighestIndex;

        // Entries after a gap that may still be filled are beyond the log's end, but are needed.
        if (!IsFillable(completeness)) ForgetFrom(_segment, _extent.Last + 1);
        Repair(replay);
        Rewrite(file, replay.SyncedThrough, end);
        ZeroAfterEnd(file, end.Offset);
        // Whatever is reported from here on is relied on, so it has to be durable, regardless of what the previous process synced.
        SyncFound(file);
        _files.RenameAndRestore(end.Sequence);
        _files.RemoveLeftovers(replay.FirstNeeded);
        _files.SyncDirectory();
        _syncedThrough = end;

        // The hard-state file may record the log's end only now that the log is synced. If the end may be lost, the file gets an unreachable placeholder
        // until the log itself has recorded the loss. The old address would not do, because a new segment or the first control record of this startup
        // may pass it, which would hide the loss (D10).
        _hardStates.Open(hardState, completeness, replay.MayLackEnd ? HardStateFile.LostReach : end, _committed);
        _files.SyncDirectory();
    }

    private static void SyncFound(IDiskFile file)
    {
        try
        {
            file.Sync();
        }
        catch (DiskFullException error)
        {
            throw new IOException("The existing log could not be flushed to disk (fsync): the disk is full.", error);
        }
    }

    /// <summary>
    /// Marks the unreadable regions as lost, so that later corruption can be distinguished from them. By now, the log records that the node is recovering.
    /// </summary>
    private void MarkLost(IReadOnlyList<LostRegion> places, LogAddress end)
    {
        foreach (LostRegion place in places)
        {
            byte[] bytes = new byte[place.Bytes];
            var header = new RecordHeader(
                0, place.Previous, place.Bytes - RecordHeader.Bytes, RecordKind.Lost, 0, end.Packed, place.Next, place.Address.Packed);
            header.Write(bytes, bytes.AsSpan(RecordHeader.Bytes), place.Address);
            using IDiskFile file = _disk.Open(SegmentName.Of(place.Address.Sequence));
            file.Write(place.Address.Offset, bytes);
            file.Sync();
        }
    }

    /// <summary>Rewrites the bytes that have a flipped bit and the headers that could be rebuilt, and syncs each of them.</summary>
    private void Repair(LogReplay replay)
    {
        WriteHeaders(replay.Headers);
        foreach (ByteRepair repair in replay.Repairs)
        {
            using IDiskFile file = _disk.Open(SegmentName.Of(repair.Sequence));
            file.Write(repair.Offset, [repair.Value]);
            file.Sync();
        }
    }

    private void WriteHeaders(IReadOnlyList<SegmentHeader> headers)
    {
        Span<byte> block = stackalloc byte[SegmentHeader.Bytes];
        foreach (SegmentHeader header in headers)
        {
            header.Write(block);
            using IDiskFile file = _disk.Open(SegmentName.Of(header.Sequence));
            file.Write(0, block);
            file.Sync();
        }
    }

    /// <summary>
    /// Rewrites the bytes that no record shows as synced. A sync that failed in the previous process leaves pages that are readable and count as clean, but are
    /// not on the device. Only rewriting them makes the next sync reliable.
    /// </summary>
    private void Rewrite(IDiskFile file, LogAddress syncedThrough, LogAddress end)
    {
        var reader = new SegmentReader(file, _options.ReadAheadBytes);
        long offset = syncedThrough.Sequence == end.Sequence ? syncedThrough.Offset : SegmentHeader.Bytes;
        while (offset < end.Offset)
        {
            ReadOnlySpan<byte> bytes = reader.Read(offset, (int)Math.Min(CutStepBytes, end.Offset - offset));
            file.Write(offset, bytes);
            offset += bytes.Length;
        }
    }

    /// <summary>
    /// Zeroes everything after the end, before anything is appended. A valid record there could otherwise rejoin the checksum chain if the entry before it
    /// happens to be written again (BUGS D7).
    /// </summary>
    private void ZeroAfterEnd(IDiskFile file, long end)
    {
        var reader = new SegmentReader(file, _options.ReadAheadBytes);
        for (long offset = end; offset < reader.Length;)
        {
            ReadOnlySpan<byte> bytes = reader.Read(offset, (int)Math.Min(CutStepBytes, reader.Length - offset));
            int first = bytes.IndexOfAnyExcept((byte)0);
            if (first >= 0) OpenSegment.WriteZeros(file, offset + first, offset + bytes.LastIndexOfAnyExcept((byte)0) + 1);
            offset += bytes.Length;
        }
    }
}
