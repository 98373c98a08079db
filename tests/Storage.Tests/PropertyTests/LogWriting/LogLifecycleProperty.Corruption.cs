using DEngine.Core.Scrub;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Wal;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.PropertyTests.LogWriting;

/// <content>Injects corruption between two processes and under the scrub, one position at a time and only where the outcome is predictable.</content>
internal sealed partial class LogLifecycleProperty
{
    /// <summary>The records that were corrupted while the log was running, and that it has not repaired.</summary>
    private readonly List<CorruptedRegion> _corruptedRegions = [];

    /// <summary>The record that a startup has marked as lost, and the journal's record count at that time.</summary>
    private JournalRecord? _lostRecord;
    private int _countAtLoss;

    private enum CorruptionKind
    {
        None,

        /// <summary>A record that nothing needs.</summary>
        Needless,

        /// <summary>An entry that has others after it.</summary>
        Gap,

        /// <summary>The last records.</summary>
        End,
    }

    private bool HasLostRecord => _lostRecord?.Segment >= State.FirstSegment;

    private bool HasLostReplacingEntry => HasLostRecord && _lostRecord is { Role: JournalRole.Entry } lost
        && _journal.From(0).Any(record => record.Segment >= State.FirstSegment && record.Address < lost.Address && record.After.Last >= lost.Index);

    private bool HasCorruption => _corruptedRegions.Exists(place => place.Record.Segment >= State.FirstSegment);

    private JournalRecord? FindRecoveryEnd() => HasLostRecord ? _journal.From(_countAtLoss).FirstOrDefault(record => record.EndsRecovery) : null;

    private void CorruptAndStart()
    {
        if (HasLostRecord || _isLarge) return;
        _faults.Chance = 0;
        Sync();
        _faults.Chance = _faultChance;
        if (_watch.HasLeftover || _watch.IsCopyUncertain) return;
        Corruption corruption = _random.Chance(0.2) ? GenerateLostEnd() : GenerateLostRecord();
        if (corruption.Place is not { } place) return;
        Stop(_random.Chance(0.2) ? PowerLossPolicy.KeepEverything : null);
        _machine.IsThere |= _random.Chance(0.1);
        LogState state = State;
        if (corruption.Kind == CorruptionKind.End)
        {
            while (_journal.Last.Address >= place.Address)
            {
                FlipTwoBits(_journal.Last);
                _journal.CutTo(_journal.Count - 1);
            }

            _journal.Last.After = State with { Vote = state.Vote };
            _acknowledged = 0;
        }
        else
        {
            FlipTwoBits(place);
            (_lostRecord, _countAtLoss) = (place, _journal.Count);
            if (corruption.Kind == CorruptionKind.Gap)
                _journal.Last.After = state with { Entries = state.Before(place.Index), Gap = state.Entries[(int)(place.Index - state.First)..] };
        }

        if (_random.Chance(0.2) && LogInspection.Read(_disk).Damage.Length == 0) throw Broken($"has lost {place}, and an inspection finds no damage");
        Start(corruption);
    }

    private Corruption GenerateLostEnd()
    {
        int first = _journal.Count;
        for (long left = _random.Between(1, 4); left > 0 && _journal[first - 1].Role is not (JournalRole.Header or JournalRole.Drop); left--) first--;
        return first == _journal.Count ? default : new Corruption(CorruptionKind.End, _journal[first]);
    }

    /// <summary>Picks an entry or a vote that is followed by an entry, and by nothing that truncates the log or records other corruption.</summary>
    private Corruption GenerateLostRecord()
    {
        List<JournalRecord> choices = [];
        JournalRecord? next = null;
        for (int number = _journal.Count - 1; number > 0 && _journal[number].Segment >= State.FirstSegment; number--)
        {
            JournalRecord record = _journal[number];
            bool isEntry = record.Role == JournalRole.Entry;
            if (record.Role is JournalRole.Cut or JournalRole.Restart or JournalRole.Fill || (isEntry && record.Index <= record.Before.Last)) break;
            if (record is { Role: JournalRole.Life, After.Recovery: RecoveryReason.Damaged }) break;

            // Entries of different terms are not known to follow each other across a lost record.
            bool isBridged = next is not null && (next.Index <= State.First || next.Before.Entries[^1].Term == next.Term);
            if (next is not null && (isEntry || (record.Role == JournalRole.Vote && isBridged))) choices.Add(record);
            if (isEntry) next = record;
        }

        if (choices.Count == 0) return default;
        JournalRecord place = choices[(int)_random.Next(choices.Count)];
        if (place.Role == JournalRole.Vote || place.Index < State.First) return new Corruption(CorruptionKind.Needless, place);
        if (_random.Chance(0.8)) return new Corruption(CorruptionKind.Gap, place);
        return new Corruption(CorruptionKind.Needless, place, State.Entries[_random.Between(place.Index + 1, State.Last) - State.First].Entry.Position);
    }

    /// <summary>Flips two bits, which the checksum distinguishes from one repairable bit.</summary>
    private void FlipTwoBits(JournalRecord record)
    {
        _disk.FlipBit(record.File, record.Offset + _random.Between(16, 31), (int)_random.Next(8));
        _disk.FlipBit(record.File, record.Offset + _random.Between(32, 47), (int)_random.Next(8));
    }

    /// <summary>Simulates a lost write, which may leave a record with a correct checksum for its address but a different predecessor.</summary>
    private void Unchain(JournalRecord record)
    {
        byte[] other = [.. record.Bytes];
        BitConverter.TryWriteBytes(other.AsSpan(4), ~BitConverter.ToUInt32(other, 4));
        BitConverter.TryWriteBytes(other, Crc32C.Compute(other.AsSpan(4), Crc32C.Compute(BitConverter.GetBytes(record.Address))));
        for (int bit = 0; bit < 64; bit++)
        {
            if (((other[bit / 8] ^ record.Bytes[bit / 8]) & (1 << (bit % 8))) != 0) _disk.FlipBit(record.File, record.Offset + (bit / 8), bit % 8);
        }
    }

    private void CorruptRecord()
    {
        List<JournalRecord> durable = [.. _journal.From(0).Take(_durable).Where(record => record.Segment >= State.FirstSegment && record != _lostRecord)];
        for (long left = _random.Next(4); left > 0 && durable.Count > 0; left--)
        {
            JournalRecord record = durable[(int)_random.Next(durable.Count)];
            if (_corruptedRegions.Exists(place => place.Record == record)) continue;
            bool isLost = record.Role != JournalRole.Header && (record.Bytes.Length > _options.MaxRepairBytes || _random.Chance(0.4));
            if (isLost && _random.Chance(0.2)) Unchain(record);
            else if (isLost) FlipTwoBits(record);
            else _disk.FlipBit(record.File, record.Offset + _random.Next(record.Bytes.Length), (int)_random.Next(8));
            _corruptedRegions.Add(new CorruptedRegion(record, isLost));
        }

        ScrubOnePass();
    }

    /// <summary>A scrub pass repairs what it can, reports each segment with other corruption once, and removes those segments (Y4).</summary>
    private void ScrubOnePass()
    {
        long closed = HasCorruption ? 0 : _journal.Last.Segment - State.FirstSegment, cacheDrops = 0;
        bool isAtEase = true;
        int bytesMax = Pick(512, 560, 3000, 1 << 22);
        long? firstStepEnd = _journal.From(0).FirstOrDefault(record => record.Segment == State.FirstSegment && record.End >= bytesMax)?.End;
        ScrubStep step = default;
        for (int left = 10_000; !step.EndsPass; left--)
        {
            if (left == 0) throw Broken("does not come to the end of a pass of its scrub");
            bool isFirst = step == default && closed > 0;
            if (Call(() => step = _log!.Scrub(bytesMax)) != Outcome.Done) return;
            (isAtEase, cacheDrops) = (isAtEase && NoneRejected, cacheDrops + Facts.CacheDrops);
            if (isFirst && step.Bytes > firstStepEnd) throw Broken($"is to scrub {bytesMax} bytes, and reads on behind the record that reaches them");
            CheckScrubStep(step);
        }

        if (cacheDrops < closed) throw Broken("scrubs a closed segment in the memory of the system, not on the device");
        if (isAtEase && _corruptedRegions.Find(place => place.Record.Segment >= State.FirstSegment && !IsReported(place.Record.Segment)) is { } missed)
            throw Broken($"has scrubbed everything, and has missed the damage in {missed.Record}");
    }

    private bool IsReported(long segment) => _corruptedRegions.Exists(place => place.IsReported && place.Record.Segment == segment);

    private void CheckScrubStep(ScrubStep step)
    {
        List<CorruptedRegion> repaired = _corruptedRegions.FindAll(place => Facts.Changes > 0 && LogJournal.CountWrongBits(_disk, place.Record) == 0);
        _corruptedRegions.RemoveAll(repaired.Contains);

        // A rejected repair may have reached the disk anyway, and is not synced.
        _isOver |= !NoneRejected && repaired.Count > Facts.Overwrites;
        if (step.Damage.Length > 0)
        {
            CorruptedRegion? lost = _corruptedRegions.Find(place => place.IsLost && step.Damage.StartsWith(place.Record.File, StringComparison.Ordinal));
            if (lost is null || IsReported(lost.Record.Segment)) throw Broken($"tells of damage that there is not, or again: {step.Damage}");
            lost.IsReported = true;
        }

        if (!NoneRejected) return;
        int reported = step.Repaired.Length == 0 ? 0 : step.Repaired.Split("; ").Length;
        if (reported != Facts.Overwrites || reported < repaired.Count) throw Broken($"has put {repaired.Count} places right, and tells of \"{step.Repaired}\"");
        if (_mayKeepMore) return;
        if (_journal.From(_before.Count).FirstOrDefault(record => record.Role == JournalRole.Drop) is { } drop && drop.Term == drop.Before.FirstSegment)
            throw Broken($"writes {drop} for its scrub, which gives up nothing");
        long last = _corruptedRegions.Where(place => place.IsReported).Select(place => place.Record.Segment).DefaultIfEmpty().Max();
        if (HasGapSpan && _gapSpan.From <= last && _gapSpan.Through != NotClosed) last = Math.Max(last, _gapSpan.Through);
        long highest = State.Entries.LastOrDefault(entry => entry.Segment <= last)?.Index ?? 0;
        bool mayStay = last < _journal.Last.Segment && (highest > 0 || (HasGapSpan && _gapSpan.From <= last && _gapSpan.Through == NotClosed));
        if (last >= State.FirstSegment && !mayStay) throw Broken($"keeps segment {last}, which has to leave for damage, or writes on in it");
        if (step.DropThrough != (step.Damage.Length > 0 || step.EndsPass ? highest : 0))
            throw Broken($"has damaged segments up to {last} with entries up to {highest}, and its scrub says {step}");
    }

    private void Inspect()
    {
        if (HasCorruption || HasLostRecord || _watch.HasLeftover || _watch.CountFiles(".log") != _log!.SegmentCount) return;
        List<JournalRecord> due = [.. _journal.From(0).Where(record => record.Segment >= State.FirstSegment && record.Role != JournalRole.Header)];
        int count = 0;
        LogInspection found = LogInspection.Read(_disk, (in LoggedRecord record) =>
        {
            JournalRecord? written = due.ElementAtOrDefault(count++);
            if (written?.Offset != record.Offset || written.File != record.File || !record.Payload.SequenceEqual(written.Entry.Payload.Span))
                throw Broken($"is inspected, and shows something else than {written}");
        });
        bool isRight = count == due.Count && found.Records == count && found.End == (_journal.Last.File, _journal.Last.End) && found.Damage.Length == 0;
        if (!isRight || found.LastIndex != State.Last || found.HardState != State.Vote) throw Broken($"is inspected, and shows {found}");
    }

    /// <param name="Kind">The effect of the corruption on the log.</param>
    /// <param name="Place">The first record that is lost.</param>
    /// <param name="Snapshot">The last position of a snapshot that covers the lost entry, or null if there is none.</param>
    private readonly record struct Corruption(CorruptionKind Kind, JournalRecord? Place, LogPosition? Snapshot = null);

    private sealed class CorruptedRegion(JournalRecord record, bool isLost)
    {
        public JournalRecord Record => record;

        /// <summary>Whether the record cannot be repaired.</summary>
        public bool IsLost => isLost;

        public bool IsReported { get; set; }
    }
}
