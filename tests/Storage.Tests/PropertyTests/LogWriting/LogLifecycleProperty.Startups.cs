using DEngine.Core.Persistence;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Oracle;
using DEngine.Storage.Wal;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.PropertyTests.LogWriting;

/// <content>Ends a process, and checks the startup of the next one.</content>
internal sealed partial class LogLifecycleProperty
{
    private long _bootId = 1;

    /// <summary>Whether a batch that counted as acknowledged is lost, and no startup has completed since.</summary>
    private bool _hasLost;

    private void Stop() => Stop(_random.Chance(0.5) ? null : Pick(PowerLossPolicy.LoseEverything, PowerLossPolicy.Shuffle, PowerLossPolicy.Shuffle));

    /// <param name="powerLoss">The kind of power loss, or null if the machine keeps running.</param>
    private void Stop(PowerLossPolicy? powerLoss)
    {
        _log!.Dispose();
        if (_log.SegmentCount > 0 || (_disk.OpenFiles > 0 && !Facts.HasCrashed)) throw Broken("is closed, and has segments or open files");
        if (_random.Chance(0.05)) ExpectUnusable();
        _log = null;
        if (powerLoss is { } policy)
        {
            _disk.PowerLoss(ref _random, policy);
            (_bootId, _machine.IsThere) = (_bootId + 1, false);
        }
        else
        {
            _disk.ProcessCrash();
            if (_random.Chance(0.5)) _disk.DropUnwritten();
        }

        _isOver |= !_journal.TryFindEnd(_disk) || HasCorruption || State.IsHalfFilled;
        if (powerLoss is not null) _journal.OnSynced();
        _hasLost |= _journal.Count < _acknowledged && State.BootId != 0;
        _acknowledged = Math.Min(_acknowledged, _journal.Count);
    }

    private void GenerateOptions()
    {
        if (_options.Incarnation == 0 || _random.Chance(0.25))
        {
            _options = _options with
            {
                SegmentBytes = _isLarge ? 4 << 20 : Pick(4096, 4096, 4096, 5000, 12288),
                ZeroAheadBytes = Pick(4096, 4096, 8192),
                RecycledSegmentsMax = Pick(0, 1, 2, 2),
                AcknowledgesUnsynced = _random.Chance(0.5),
            };
        }

        _options = _options with { BootId = _bootId, MachineNote = _machine, Owner = new NodeIdentity(7), Incarnation = _options.Incarnation + 1 };
    }

    /// <param name="corruption">The corruption that was injected since the log was last open.</param>
    private void Start(Corruption corruption)
    {
        GenerateOptions();
        _term++;
        _watch = new WatchedLogDisk(_disk, _journal, _options) { FreeBytes = _watch.FreeBytes };
        LogState before = State;
        VoteCopy? copy = VoteCopy.Read(_disk);
        bool mayHaveLost = before.BootId != 0 && (before.BootId != _bootId || _machine.IsThere || _disk.Exists(WatchedLogDisk.LossMarker));
        bool isCorrupted = corruption.Kind != CorruptionKind.None || (HasLostRecord && FindRecoveryEnd() is null);
        bool lacks = isCorrupted && !(corruption.Kind == CorruptionKind.Needless && before.Recovery == RecoveryReason.None);
        bool isNew = _journal.Count <= 1 && corruption.Kind == CorruptionKind.None;
        _mayKeepMore = HasLostReplacingEntry;
        LogPosition snapshot = corruption.Snapshot ?? new LogPosition(0, before.CoveredBefore - 1);
        List<Entry> entries = [];
        LogRecovery found = default;
        _log = new WriteAheadLog(_watch, _options);
        _faults.Chance = corruption.Kind == CorruptionKind.None ? _faultChance / 2 : 0;
        if (Call(() => found = _log.Open(entries.Add, snapshot)) != Outcome.Done) return;
        (_watch.IsRunning, _faults.Chance) = (true, _faultChance);
        RecordDurable();

        RecoveryReason reason = lacks ? RecoveryReason.Damaged
            : before.Recovery == RecoveryReason.None && mayHaveLost ? RecoveryReason.UnsyncedLost
            : before.Recovery;
        if (_hasLost && found.Recovery == RecoveryReason.None) throw Broken("has lost what was acknowledged, and does not say so (Y1)");
        if ((found.Recovery, State.Recovery, found.Damage.Length > 0, found.IsNew) != (reason, reason, isCorrupted, isNew))
            throw Broken($"starts with {found}; it is to be {(isNew ? "new" : "old")}, {(isCorrupted ? "damaged" : "sound")}, with recovery {reason}");
        CheckContent(found, entries);
        if (copy is { } reported) CheckTrustInCopy(found, reported, before, isCorrupted, mayHaveLost);
        CheckStartupWrites(before, corruption, isCorrupted);
        (_hasLost, _mayBeFilled, _committed, _pendingDrop) = (false, found.MayBeFilled, (found.Committed, found.Committed), default);
        _completeness = !found.MayBeFilled ? VoteCopy.Incomplete : State.BootId == 0 ? VoteCopy.MayBeRepaired : VoteCopy.MayBeRepairedInMemory;
        if (_before.Count > 0) CheckHardStateFile();
        long closedIn = FindRecoveryEnd()?.Segment ?? (found.Pieces?.Count > 0 ? NotClosed : _journal.Last.Segment);
        _gapSpan = HasLostRecord ? (_lostRecord!.Segment, closedIn) : corruption.Kind == CorruptionKind.End ? (corruption.Place!.Segment, closedIn) : default;
    }

    private void CheckContent(LogRecovery found, List<Entry> entries)
    {
        JournalRecord[] held = State.Entries;
        if (entries.Count != held.Length || entries.Where((entry, i) => !held[i].Holds(entry)).Any())
            throw Broken($"has entries {State.First} to {State.Last}, and gives back {string.Join(' ', entries.Select(entry => entry.Position))}");

        bool restsRight = Math.Max(1, found.DroppedBefore) == State.CoveredBefore;
        if (found.HardState != State.Vote || !restsRight || found.LastPosition != (entries.Count > 0 ? entries[^1].Position : default))
            throw Broken($"has {State.Vote} and a snapshot of what precedes {State.CoveredBefore}, and starts with {found}");
    }

    /// <summary>
    /// Checks that startup trusts the commit index and the completeness status in the hard-state file only if the log is still the one for which
    /// they were written. Corruption makes the commit index unknown, and peers may repair a gap only if nothing else can be missing (D11, Y5).
    /// </summary>
    private void CheckTrustInCopy(LogRecovery found, VoteCopy reported, LogState before, bool isCorrupted, bool mayHaveLost)
    {
        long committed = isCorrupted || found.Recovery == RecoveryReason.Damaged
            ? 0
            : Math.Min(reported.Committed, Math.Max(State.Last, found.DroppedBefore - 1));
        bool isInMemory = reported.Standing is VoteCopy.IntactInMemory or VoteCopy.MayBeRepairedInMemory;
        bool lackedNothing = isInMemory ? before.BootId != 0 && !mayHaveLost : reported.Standing != VoteCopy.Incomplete;
        if (found.Committed != committed || found.MayBeFilled != (before.Gap is not null && lackedNothing))
            throw Broken($"has {reported}, and starts with {found}");
    }

    private void CheckStartupWrites(LogState before, Corruption corruption, bool isCorrupted)
    {
        bool isNews = (before.BootId, before.Recovery) != (State.BootId, State.Recovery);
        if (State.BootId != (_options.AcknowledgesUnsynced ? _bootId : 0)) throw Broken("does not write down how the node lives");
        if (!isCorrupted && _journal.From(_before.Count).Any(record => record.Role != JournalRole.Header && !(isNews && record.Role == JournalRole.Life)))
            throw Broken("writes more at a start than what is new");
        JournalRecord? vote = _journal.From(0).LastOrDefault(record => record != corruption.Place && record.Role is JournalRole.Header or JournalRole.Vote);
        if (vote?.Address < corruption.Place?.Address) throw Broken($"does not say its vote again behind {corruption.Place}, which is lost (E1)");
        if (corruption.Kind != CorruptionKind.None && State.Gap is not null && VoteCopy.Read(_disk)?.Standing == VoteCopy.Incomplete)
            throw Broken("does not write down that it ends before its gap");
        byte[] places = _disk.Peek(VoteCopy.File);
        if (Math.Max(BitConverter.ToInt64(places, 32), BitConverter.ToInt64(places, 512 + 32)) > _journal.Last.EndAddress && NoneRejected)
            throw Broken("has a place in its copy that says that it goes further than it does");
        CheckSegmentFiles();
        if (_machine.IsThere) throw Broken("has started, and leaves its note of a loss with the machine");
        if (!NoneRejected) return;
        if (_disk.Shown().Count != _watch.CountFiles(".log") + 1) throw Broken($"has started, and leaves {string.Join(", ", _disk.Shown())}");
        if (State.BootId != 0 && _watch.IsCopyUnsynced) throw Broken("acknowledges what is not synced before its copy vouches for the record that says so");
    }
}
