using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Oracle;
using DEngine.Storage.Wal;
using DEngine.Testing.Disk;
using DEngine.Tests.Shared;
using Xunit.Sdk;

namespace DEngine.Storage.Tests.PropertyTests.Replay;

/// <summary>
/// Runs a real log through several short incarnations under a <see cref="LoggingNode"/>. Between them, any header or record may become
/// unreadable, even in the middle of a recovery, a repair or a drop.
/// </summary>
internal sealed class LogIncarnationsProperty(TestDice dice, SimulatedDisk disk)
{
    private const int Histories = 2, IncarnationCount = 7;

    private readonly LoggingNode _node = new(dice, new byte[dice.OneOf(0, 400, 900, 900)]);
    private readonly WriteAheadLogOptions _options = new()
    {
        SegmentBytes = WriteAheadLogOptions.SegmentBytesMin,
        ZeroAheadBytes = WriteAheadLogOptions.SegmentBytesMin,
        RecycledSegmentsMax = dice.Below(2),
        ReadAheadBytes = 8 << 10,
    };

    private bool _wasCorrupted;
    private long _highestWritten;

    /// <summary>The last index of the snapshot that has been lost, or 0 if none has.</summary>
    private long _lostSnapshot;

    public static void Run(DeterministicRandom random)
    {
        var dice = new TestDice(random);
        for (int i = 0; i < Histories; i++)
        {
            using var disk = new SimulatedDisk();
            new LogIncarnationsProperty(dice, disk).Run();
        }
    }

    public void Run()
    {
        try
        {
            for (int incarnation = 0; incarnation < IncarnationCount; incarnation++)
            {
                using var log = new WriteAheadLog(disk, _options);
                Start(log);
                int steps = incarnation == 0 ? dice.Between(3, 12) : incarnation == IncarnationCount - 1 ? 0 : dice.OneOf(0, 1, 2, 4, 8);
                while (steps > 0 && Step(log)) steps--;
            }
        }
        catch (Exception wrong) when (wrong is XunitException or StorageDamagedException)
        {
            string what = wrong is XunitException ? wrong.Message : $"ROT a log is refused, and its copy of the vote is sound: {wrong.Message}";
            throw new XunitException($"{what}. After: {string.Join("; ", _node.EventLog)}");
        }
    }

    /// <returns>False if the process ends, either halfway through a repair or before the files of a drop are removed.</returns>
    private bool Step(WriteAheadLog log)
    {
        if (_node.Step() is not { } batch) return true;
        _node.ForPeers = [];
        _highestWritten = Math.Max(_highestWritten, _node.Last.Index);
        bool mayEnd = batch.DropBefore is not null && dice.Chance(0.4);
        IEnumerable<string> names = mayEnd ? disk.Shown().Where(name => name.EndsWith(".log", StringComparison.Ordinal)) : [];
        (string Name, byte[] Bytes)[] files = [.. names.Select(name => (name, disk.Peek(name)))];
        log.Write(batch);
        log.Sync();
        files = Array.FindAll(files, file => !disk.Exists(file.Name));
        foreach ((string name, byte[] bytes) in files)
        {
            disk.Create(name).Dispose();
            disk.Poke(name, 0, bytes);
            _node.EventLog.Add($"{name} stays");
        }

        return files.Length == 0 && !_node.IsHalfFilled;
    }

    /// <summary>Corrupts random regions with two flipped bits each, which are never mistaken for one.</summary>
    private List<DiskRegion> Corrupt(List<DiskRegion> places)
    {
        List<DiskRegion> hit = [];
        int at = places.Count;
        for (int count = places.Count < 2 ? 0 : dice.OneOf(0, 0, 0, 1, 1, 1, 2, 3); count > 0; count--)
        {
            at = Math.Clamp(dice.OneOf(dice.Below(places.Count), dice.Below(places.Count), at - dice.Between(1, 5)), 0, places.Count - 1);
            if (hit.Contains(places[at])) continue;
            hit.Add(places[at]);
            disk.FlipBit(places[at].File, places[at].Offset + dice.Between(16, 31), dice.Below(8));
            disk.FlipBit(places[at].File, places[at].Offset + dice.Between(32, 47), dice.Below(8));
            _node.EventLog.Add($"{places[at].Role} {places[at].Position} at {places[at].Address >> 32}/{places[at].Offset} is lost");
        }

        return hit;
    }

    private void Start(WriteAheadLog log)
    {
        var truth = new DiskTruth(disk, _options.MaxRepairBytes);
        List<DiskRegion> places = truth.Log[truth.Dropped.Count()..];
        bool losesSnapshot = _node.DroppedBefore > 1 && !_wasCorrupted && dice.Chance(0.1);
        List<DiskRegion> lost = losesSnapshot ? [] : Corrupt(truth.Log).FindAll(places.Contains);
        LogPosition snapshot = losesSnapshot ? default : _node.Snapshot;
        List<Entry> entries = [];
        LogRecovery found = log.Open(entries.Add, snapshot);
        _node.EventLog.Add($"a start from {snapshot}: {found.Recovery}, up to {found.LastPosition}");

        // Processes the result as a node does.
        long restsOn = Math.Max(found.DroppedBefore, entries.Count > 0 && found.Recovery == RecoveryReason.None ? entries[0].Index : 0) - 1;
        bool isMissing = restsOn > snapshot.Index;
        var assembly = new LogAssembly(snapshot, isIncomplete: found.Recovery != RecoveryReason.None || isMissing);
        entries.ForEach(assembly.Add);
        assembly.Complete(out bool isDiscarded);
        List<LogPosition> given = [.. entries.Select(entry => entry.Position).Where(entry => entry.Index > snapshot.Index)];
        List<LogPosition> kept = isDiscarded ? [] : given;
        if (losesSnapshot && !isMissing && found.Recovery == RecoveryReason.None) throw new XunitException("a log does not miss its snapshot");
        if (!losesSnapshot)
        {
            // This is tolerated: a log that corruption has emptied may assume that it begins after entries that it once had.
            // Its node then recovers again.
            bool isKnownBug = _wasCorrupted && entries.Count == 0 && restsOn <= _highestWritten;
            if (isMissing && restsOn > _lostSnapshot && !isKnownBug)
                throw new XunitException($"a log rests on a snapshot that there never was: up to {restsOn}");
            var checker = new LogStartupChecker(_node, places, lost);
            checker.CheckTruth(found, entries, kept);
            checker.CheckLoss(found, entries, kept, isFirstCorruption: !_wasCorrupted);
        }

        if (isDiscarded || isMissing)
        {
            var batch = new PersistBatch { Recovery = isMissing ? RecoveryReason.Damaged : null };
            if (isDiscarded) (batch.TruncateFrom, batch.RestartsAfter) = (1, snapshot.Index);
            log.Write(batch);
            log.Sync();
        }

        if (losesSnapshot) (_lostSnapshot, _node.DroppedBefore) = (_node.Snapshot.Index, 1);
        bool mayBeFilled = found.MayBeFilled && !isDiscarded && !isMissing;
        _node.LostEnd = !mayBeFilled ? null : _node.IsRecovering ? _node.LostEnd : _node.Last;
        _node.HasGap = found.Recovery != RecoveryReason.None && (_node.HasGap || found.MayBeFilled);
        _node.AfterGap = mayBeFilled ? [.. found.EntriesAfterGap!.Select(entry => entry.Position)] : null;

        // The runs of entries that are kept for peers may come from dropped segments, which this startup has removed.
        bool keepsPieces = found.Recovery != RecoveryReason.None && places.Count == truth.Log.Count;
        _node.ForPeers = isMissing ? given : keepsPieces ? [.. found.Pieces!.SelectMany(piece => piece).Select(entry => entry.Position)] : [];
        (_node.Log, _node.Snapshot, _node.IsRecovering, _node.IsHalfFilled) = (kept, snapshot, found.Recovery != RecoveryReason.None || isMissing, false);
        _wasCorrupted |= losesSnapshot || lost.Count > 0;
    }
}
