using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Core.Recovery;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Wal.Incarnations;

/// <summary>
/// Runs a node's log through several incarnations (from a startup until the process ends), which are generated from a seed. Each ends at any
/// disk operation, with or without a power loss. Between them, synced data is corrupted: records, headers, the hard-state file and snapshots.
/// Each startup must return all acknowledged entries, or report that something is missing.
/// </summary>
internal sealed partial class LogIncarnations(ulong seed, bool isMemoryFirst) : IDisposable
{
    private static readonly PowerLossPolicy[] Losses = [PowerLossPolicy.LoseEverything, PowerLossPolicy.KeepEverything, PowerLossPolicy.Shuffle];

    private readonly SimulatedDisk _disk = new();
    private readonly List<LogPosition> _cutSinceSync = [];

    /// <summary>The entries that a snapshot has replaced. They may still be in the log.</summary>
    private readonly HashSet<LogPosition> _dropped = [];
    private DeterministicRandom _random = new(seed);
    private List<LogPosition> _log = [];
    private List<LogPosition> _acknowledged = [];

    /// <summary>The entries that were last acknowledged while nothing was missing. All of them must be present after a gap is repaired.</summary>
    private List<LogPosition> _requiredAfterRepair = [];

    /// <summary>The log as it was when nothing was missing, which is what the peers have.</summary>
    private List<LogPosition> _completeLog = [];
    private List<Entry> _afterGap = [];

    /// <summary>The predecessor of each entry when it was appended, which is the same at all times and on all nodes (L2).</summary>
    private readonly Dictionary<LogPosition, LogPosition> _precedes = [];
    private readonly List<SnapshotId> _snapshots = [];
    private readonly HashSet<LogPosition> _corruptedSnapshots = [];

    /// <summary>The highest index of each term. A leader never reuses an index, even if entries are lost.</summary>
    private readonly Dictionary<long, long> _highest = [];
    private LogPosition _newest;
    private LogPosition _base;
    private LogPosition _snapshot;
    private HardState _hardState;
    private HardState _promised;
    private bool _acknowledgesUnsynced;
    private bool _isRecovering;
    private bool _wasCorrupted;
    private bool _isHardStateFileCorrupted;
    private long _acknowledgedThrough;
    private long _boot = 1;

    /// <summary>The number of startups that found corrupted or missing data.</summary>
    public int CorruptedStartups { get; private set; }

    private LogPosition Last => _log.Count > 0 ? _log[^1] : _base;

    /// <summary>Whether the node permanently fails to start, because neither the log nor the hard-state file has a readable term and vote.</summary>
    public bool IsRejected { get; private set; }

    public void Run()
    {
        try
        {
            RunIncarnations();
        }
        catch (StorageDamagedException rejected) when (_isHardStateFileCorrupted && rejected.Message.Contains(HardStateFile.Name, StringComparison.Ordinal))
        {
            IsRejected = true;
        }
    }

    private void RunIncarnations()
    {
        for (long incarnations = _random.Between(2, 6); incarnations > 0; incarnations--)
        {
            RunIncarnation();
            EndIncarnation();
            if (!_disk.HasUnsynced && _random.Chance(0.5)) Corrupt();
        }

        Open().Dispose();
    }

    public void Dispose() => _disk.Dispose();

    private void RunIncarnation()
    {
        WriteAheadLog? log = null;
        try
        {
            if (_hardState.Term > 0 && _random.Chance(0.2)) CrashWithin(12);
            log = Open();
            _disk.Faults = null;
            if (_random.Chance(0.3)) CrashWithin(60);
            for (long steps = _random.Between(3, 27); steps > 0; steps--)
            {
                Step(log);
                if (_acknowledgesUnsynced) Acknowledge();
            }

            if (_random.Chance(0.25))
            {
                log.Finish();
                OnSynced();
            }
        }
        catch (SimulatedCrashException)
        {
            _disk.Faults = null;
            _disk.ProcessCrash();
        }

        _disk.Faults = null;
        log?.Dispose();
    }

    private void CrashWithin(int operations) => _disk.Faults = new CrashAt(_random.Between(1, operations), (DiskFaultKind)_random.Between(1, 3));

    private void EndIncarnation()
    {
        if (_random.Chance(0.5))
        {
            _disk.ProcessCrash();
            return;
        }

        _boot++;
        _disk.PowerLoss(ref _random, Losses[_random.Next(Losses.Length)]);
    }

    private void Corrupt()
    {
        // A crash may have left the only segment under its temporary name.
        if (new SegmentFiles(_disk, LogHarness.Tiny).List().Count == 0) return;
        if (_random.Chance(0.15)) Garble(HardStateFile.Name, HardStateFile.SlotBytes * _random.Next(2), HardStateFile.SlotBytes, ref _isHardStateFileCorrupted);
        if (_random.Chance(0.1))
        {
            List<long> segments = new SegmentFiles(_disk, LogHarness.Tiny).List();
            Garble(SegmentName.Of(segments[(int)_random.Next(segments.Count)]), _random.Next(60), 30, ref _wasCorrupted);
        }

        if (_snapshots.Count > 0 && _random.Chance(0.2))
        {
            _corruptedSnapshots.Add(_snapshots[^1].Last);
            _wasCorrupted = true;
        }

        try
        {
            for (long places = _random.Between(1, 2); places > 0; places--) _wasCorrupted |= GappedLog.Corrupt(_disk, ref _random);
        }
        catch (StorageDamagedException)
        {
            // After the first corruption, the log may be readable only together with its hard-state file.
        }
    }

    private void Garble(string file, long offset, int count, ref bool isCorrupted)
    {
        if (!_disk.Exists(file)) return;
        byte[] garbage = new byte[count];
        for (int i = 0; i < count; i++) garbage[i] = (byte)_random.Next(256);
        _disk.Poke(file, offset, garbage);
        isCorrupted = _wasCorrupted = true;
    }

    private WriteAheadLog Open()
    {
        _acknowledgesUnsynced = isMemoryFirst && _random.Chance(0.75);
        var options = LogHarness.Tiny with { AcknowledgesUnsynced = _acknowledgesUnsynced, BootId = _boot };
        var log = new WriteAheadLog(_disk, options);
        NodeRecovery read = NodeRecovery.Read(log, new NamedSnapshots(_snapshots, _corruptedSnapshots), new KeyValueStore(), new SessionOptions());
        read.Restore?.Dispose();
        LogRecovery found = read.Storage;
        if (found.Recovery != RecoveryReason.None || found.Damage.Length > 0) CorruptedStartups++;
        Assert.False(found.HardState.IsOlderThan(_promised), "no vote is forgotten (E1)");
        Assert.True(_wasCorrupted || found.Recovery != RecoveryReason.Damaged, found.Damage);
        foreach (IReadOnlyList<Entry> piece in found.Pieces ?? []) CheckOrder([.. piece.Select(entry => entry.Position)]);
        List<LogPosition> positions = [];
        for (long index = read.Log.FirstIndex; index <= read.Log.LastIndex; index++) positions.Add(read.Log[index].Position);
        CheckOrder(positions);
        _snapshot = read.Snapshot.Last;
        if (found.Recovery == RecoveryReason.None) CheckIntact(positions, read.Log.LastIndex);
        AdoptRecoveredState(found, read.Log.Base, positions);

        // A node does the same in its first pass.
        if (_snapshot.Index > 0) Write(log, new PersistBatch { DropBefore = _base.Index + 1 });
        log.Sync();
        OnSynced();
        return log;
    }

    /// <summary>Checks that each entry follows the entry that preceded it when it was appended.</summary>
    private void CheckOrder(List<LogPosition> entries)
    {
        for (int i = 1; i < entries.Count; i++) Assert.Equal((entries[i], _precedes[entries[i]]), (entries[i], entries[i - 1]));
    }

    /// <summary>Checks the entries of a log that reports that nothing is missing.</summary>
    private void CheckIntact(List<LogPosition> found, long last)
    {
        Assert.True(last >= _acknowledgedThrough, $"entries up to {_acknowledgedThrough} were acknowledged, and the log ends with {last} (Y1)");
        foreach (LogPosition entry in _acknowledged)
            Assert.True(entry.Index <= _snapshot.Index || found.Contains(entry), $"{entry} was acknowledged, and is gone without a word (Y1)");
        if (_isRecovering || isMemoryFirst) return;
        foreach (LogPosition entry in found)
        {
            bool isRight = _log.Contains(entry) || _completeLog.Contains(entry) || _cutSinceSync.Contains(entry) || _dropped.Contains(entry);
            Assert.True(isRight, $"{entry} had been replaced, and is back");
        }
    }

    private void AdoptRecoveredState(LogRecovery found, LogPosition start, List<LogPosition> log)
    {
        _afterGap = [];
        if (found.EntriesAfterGap is { Count: > 0 } behind)
        {
            if (!_isRecovering && _log.Contains(behind[0].Position)) _completeLog = _log;
            if (behind[0].Index > start.Index + 1) _afterGap = [.. behind];
        }

        (_base, _log, _hardState) = (start, log, found.HardState);
        _isRecovering = found.Recovery != RecoveryReason.None;
    }

    private void OnSynced()
    {
        _cutSinceSync.Clear();
        Acknowledge();
        _promised = _hardState;
        if (!_isRecovering) _wasCorrupted = _isHardStateFileCorrupted = false;
    }

    private void Acknowledge()
    {
        _acknowledged = _isRecovering ? [] : [.. _log];
        _acknowledgedThrough = _isRecovering ? 0 : Last.Index;
        if (!_isRecovering) _completeLog = _requiredAfterRepair = _acknowledged;
    }

    private sealed class CrashAt(long change, DiskFaultKind kind) : IDiskFaults
    {
        private long _changes;

        public DiskFault Before(in DiskOperation operation)
        {
            if (operation.Kind is DiskOperationKind.Read or DiskOperationKind.List or DiskOperationKind.Open) return DiskFault.None;
            return ++_changes == change ? new DiskFault(kind, KeptBytes: 20) : DiskFault.None;
        }
    }
}
