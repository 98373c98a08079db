using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Oracle;

namespace DEngine.Storage.Tests.PropertyTests.LogWriting;

/// <content>Generates and checks batches and syncs.</content>
internal sealed partial class LogLifecycleProperty
{
    private long _term;
    private bool _isFinishing;

    /// <summary>The number of journal records that belong to batches which the log has accepted.</summary>
    private int _acknowledged;

    /// <summary>Whether startup has reported that peers may repair the gap, and nothing has replaced it since.</summary>
    private bool _mayBeFilled;

    /// <summary>The expected status in the hard-state file during a recovery, or null if a rejected batch may have changed it.</summary>
    private byte? _completeness;

    /// <summary>The two commit indexes that the hard-state file may have, because a rejected batch may have begun a recovery.</summary>
    private (long Low, long High) _committed;

    private PersistBatch GenerateBatch()
    {
        var batch = new PersistBatch();
        HardState vote = State.Vote;
        bool mayVote = vote.VotedFor.IsNone && vote.Term > 0 && _random.Chance(0.5);
        if (_random.Chance(0.2)) batch.HardState = mayVote ? vote with { VotedFor = new NodeId(2) } : new(vote.Term + 1, new NodeId((uint)_random.Next(3)));
        long next;
        if (_mayBeFilled && State.Gap is { } gap && _random.Chance(0.5))
        {
            batch.Fills.Add(gap[0].Entry);
            (batch.FilledThrough, batch.Recovery, next) = (gap[^1].Index, RecoveryReason.None, gap[^1].Index + 1);
        }
        else
        {
            next = GenerateDropAndCut(batch);
        }

        long count = _random.Chance(batch.TruncateFrom is null && State.Gap is null ? 0.15 : 0.55) ? 0 : _random.Between(1, 3);
        for (long left = count; left > 0; left--) batch.Add(GenerateEntry(next++, count == 1 && batch.HardState is null));
        bool mayEnd = State.Recovery != RecoveryReason.None && (State.Gap is null || count > 0 || batch.TruncateFrom is not null);
        if (batch.Recovery is null && _random.Chance(mayEnd ? 0.3 : 0.02)) batch.Recovery = mayEnd ? RecoveryReason.None : RecoveryReason.Damaged;
        if (_random.Chance(0.4)) batch.Committed = _random.Between(Math.Max(0, next - 4), next);
        return batch;
    }

    /// <returns>The index of the next entry.</returns>
    private long GenerateDropAndCut(PersistBatch batch)
    {
        if (_random.Chance(0.1)) batch.DropBefore = GenerateDrop();
        long first = Math.Max(State.CoveredBefore, batch.DropBefore ?? 0), next = Math.Max(State.Next, first);
        if (!_random.Chance(0.15)) return next;
        _term++;
        if (_random.Chance(0.25))
        {
            (batch.TruncateFrom, batch.RestartsAfter) = (1, _random.Between(first, next + 3));
            return batch.RestartsAfter + 1;
        }

        batch.TruncateFrom = _random.Between(first, next);
        return batch.TruncateFrom.Value;
    }

    /// <param name="index">The index of the entry.</param>
    /// <param name="isAlone">Whether the entry is the only record of its batch, so that it can be sized to end at a limit.</param>
    private Entry GenerateEntry(long index, bool isAlone)
    {
        long length = _random.Next(Pick(40, 300, 300, 1500));
        if (isAlone && _random.Chance(_isLarge ? 0.9 : 0.4))
        {
            long end = _isLarge ? (uint)_watch.DurableReach + UnsyncedReachBytes
                : Pick(_options.SegmentBytes - ReserveBytes, _disk.LengthOf(_journal.Last.File) - ReserveBytes, (2 * SuccessorBytes) - JournalRecord.HeadBytes);
            long fitting = end + Pick(0, 0, 8, -8) - _journal.Last.End - JournalRecord.HeadBytes;
            if (fitting >= 0) length = fitting;
        }

        byte[] payload = new byte[length];
        if (!_isLarge) payload.AsSpan().Fill((byte)_random.Between(1, 255));
        return new Entry(new LogPosition(_term, index), EntryKind.Command, payload, new EntryStamp((ulong)_random.Next(1L << 40)));
    }

    private Outcome Write(PersistBatch batch)
    {
        bool begins = batch.Recovery is not (null or RecoveryReason.None);
        bool replaces = batch.Fills.Count == 0 && (batch.EntryCount > 0 || batch.TruncateFrom is not null);
        bool marksIncomplete = begins || (replaces && _mayBeFilled), hadLeftover = _watch.HasLeftover, wasSure = _completeness is not null;
        Outcome outcome = Call(() => _log!.Write(batch), mayBeRejected: true);
        if (outcome == Outcome.Ended) return outcome;
        if (marksIncomplete) (_mayBeFilled, _completeness) = (false, outcome == Outcome.Done ? VoteCopy.Incomplete : null);
        if (begins) _committed = (0, outcome == Outcome.Done ? 0 : _committed.High);
        if (outcome == Outcome.Rejected)
        {
            CheckRejection(batch);
            return outcome;
        }

        int count = CheckRecordsOf(batch);
        if (marksIncomplete && (_watch.IsCopyUnsynced || VoteCopy.Read(_disk) is { Standing: not VoteCopy.Incomplete } || (begins && CopyRecordsCommitted())))
            throw Broken("gives up what peers could fill, or begins a recovery, and its copy does not say so durably (Y5, D11)");
        if (batch.DropBefore is { } index) CheckDropped(index, isAlone: count == 0);
        else if (count > 0) CheckCost(batch, mayWriteCopy: marksIncomplete || !wasSure, hadLeftover);
        if (batch.EntryCount > 0 || batch.Recovery == RecoveryReason.None) CloseGap();

        // The hard-state file records the end of the recovery with the next sync.
        if (batch.Recovery == RecoveryReason.None && _mayBeFilled) (_mayBeFilled, _completeness) = (false, null);
        if (count > 0) _acknowledged = _journal.Count;
        _committed = (Math.Max(_committed.Low, batch.Committed), Math.Max(_committed.High, batch.Committed));
        return outcome;
    }

    private bool CopyRecordsCommitted() => !_watch.IsCopyUncertain && VoteCopy.Read(_disk) is { Committed: > 0 };

    /// <returns>The number of records in the batch, excluding its drop record.</returns>
    private int CheckRecordsOf(PersistBatch batch)
    {
        List<(JournalRole Role, long Index, long Term, Entry? Entry)> due = [];
        if (batch.HardState is { } vote) due.Add((JournalRole.Vote, vote.VotedFor.Value, vote.Term, null));
        foreach (Entry fill in batch.Fills) due.Add((JournalRole.Fill, fill.Index, fill.Term, fill));
        if (batch is { TruncateFrom: { } from, EntryCount: 0 }) due.Add((JournalRole.Cut, from, batch.RestartsAfter, null));
        foreach (Entry entry in batch.Entries) due.Add((JournalRole.Entry, entry.Index, entry.Term, entry));
        if (batch.Recovery is { } reason) due.Add((JournalRole.Life, _options.AcknowledgesUnsynced ? _bootId : 0, (long)reason, null));
        List<JournalRecord> written = [.. _journal.From(_before.Count).Where(record => record.Role is not (JournalRole.Header or JournalRole.Drop))];
        if (written.Count != due.Count) throw Broken($"writes {written.Count} records for a batch of {due.Count}");
        for (int i = 0; i < due.Count; i++)
        {
            (JournalRole role, long index, long term, Entry? entry) = due[i];
            JournalRecord record = written[i];
            bool restarts = (batch.RestartsAfter > 0 && index == batch.RestartsAfter + 1) || index > record.Before.Last + 1;
            if (role == JournalRole.Entry && restarts) role = JournalRole.Restart;
            if ((record.Role, record.Index, record.Term) != (role, index, term) || (entry is { } given && !record.Holds(given)))
                throw Broken($"writes {record} for {role}({index}, {term})");
        }

        return due.Count;
    }

    /// <summary>Checks that a batch without a drop starts a new segment only if it must, and otherwise costs only its write.</summary>
    private void CheckCost(PersistBatch batch, bool mayWriteCopy, bool hadLeftover)
    {
        JournalRecord before = _journal[_before.Count - 1], first = _journal[_before.Count];
        bool isControl = batch is { EntryCount: 0, Fills.Count: 0 } and ({ TruncateFrom: not null } or { Recovery: > RecoveryReason.None });
        if (first.Role == JournalRole.Header)
        {
            // The log reserves a record for a truncation, even if an entry implies it.
            long bytes = _journal.Last.End - first.End + (batch is { TruncateFrom: not null, EntryCount: > 0 } ? JournalRecord.HeadBytes : 0);
            if (before.Role == JournalRole.Header || before.End + bytes <= (isControl ? ControlRecordLimit : _options.SegmentBytes - ReserveBytes))
                throw Broken($"closes a segment at {before.End}, where {bytes} bytes more have room");
            return;
        }

        if (!NoneRejected) return;
        if ((Facts.SegmentSyncs > 0 && !hadLeftover) || (Facts.HardStateWrites > 0 && !mayWriteCopy))
            throw Broken("syncs, or writes its copy, for a plain batch");
        if (!_watch.HasRejected && _journal.Last.End + (isControl ? 0 : ReserveBytes) <= _before.FileBytes && _disk.LengthOf(before.File) != _before.FileBytes)
            throw Broken("makes a file longer that has room, so that the next sync has its length to write");
    }

    /// <summary>The offset up to which control records certainly fit in the segment in which the call began.</summary>
    private long ControlRecordLimit => Math.Max(_options.SegmentBytes, _watch.HasRejected ? 0 : _before.FileBytes);

    private void CheckRejection(PersistBatch batch)
    {
        if (_journal.From(_before.Count).Any(record => record.Role is not (JournalRole.Header or JournalRole.Drop)))
            throw Broken("has written a batch that it refuses");
        if (!_watch.HasStrayFile && _watch.CountFiles(".new") + (batch.DropBefore is null ? _watch.CountFiles(".old") : 0) > 0)
            throw Broken("refuses a batch for lack of room, and keeps a file that it does not need (D7)");
    }

    private Outcome Sync()
    {
        bool isUnsynced = _journal.Durable < _journal.Count;
        Outcome outcome = Call(_log!.Sync);
        if (outcome != Outcome.Done) return outcome;
        RecordDurable();
        if (isUnsynced && NoneRejected && _watch.HasLeftover) throw Broken("makes a part of a refused write durable (D7)");
        CheckHardStateFile();
        return outcome;
    }

    /// <summary>Checks that the hard-state file matches the log after a sync (D4, D10, D11).</summary>
    private void CheckHardStateFile()
    {
        if (_watch.IsCopyUncertain || Facts.IsHardStateWriteRejected) return;
        VoteCopy reported = VoteCopy.Read(_disk) ?? throw Broken("has a copy of its vote that cannot be read");
        byte completeness = State.Recovery != RecoveryReason.None ? _completeness ?? reported.Standing
            : State.BootId == 0 ? VoteCopy.Intact : VoteCopy.IntactInMemory;
        long committed = reported.Committed == _committed.Low ? _committed.Low : _committed.High;
        var due = new VoteCopy(State.Vote, completeness, _journal.Last.EndAddress, _options.Owner.Value, _options.Incarnation, committed);
        if (reported != due) throw Broken($"has synced, and its copy says {reported}; it is to say {due}");
        if (due.Reach - _watch.DurableReach >= UnsyncedReachBytes) throw Broken("is durable for a MiB more than its copy says durably (D10)");
    }

    private void Finish()
    {
        _isFinishing = true;
        Outcome outcome = Call(_log!.Finish, mayBeRejected: true);
        _isFinishing = false;
        if (outcome != Outcome.Done) return;
        RecordDurable();
        JournalRecord? incarnation = _journal.From(_before.Count).FirstOrDefault(record => record.Role == JournalRole.Life);
        if (incarnation is null || State.BootId != 0 || incarnation.SyncedThrough != incarnation.Address || (NoneRejected && _watch.IsCopyUnsynced))
            throw Broken("has finished, and does not say durably that everything before is synced");
        CheckHardStateFile();
    }

    /// <summary>Writes a series of control records, which may exceed the space that a segment reserves for them.</summary>
    private void UseUpControlReserve()
    {
        bool drops = _random.Chance(0.5);
        for (long left = _random.Between(10, 20); left > 0 && _log is not null; left--)
        {
            if (drops && State.Gap is null) Drop(Math.Max(State.First + 1, State.CoveredBefore));
            else Write(new PersistBatch { TruncateFrom = State.Next });
        }
    }
}
