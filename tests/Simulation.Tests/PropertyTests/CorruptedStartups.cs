using DEngine.Core.Persistence;
using DEngine.Core.Recovery;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Oracle;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World.Disks;
using DEngine.Storage.Disk;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Tests.PropertyTests;

/// <summary>
/// Runs startups on a copy of a running node's directory. No cluster has to survive what happens to the copy, so it gets more faults than the
/// nemesis may inject: several corruptions together, interrupted startups, and further corruption during recovery. Each startup is checked
/// like a real one.
/// </summary>
/// <param name="node">The node that owns the directory.</param>
/// <param name="disk">The copy.</param>
/// <param name="expected">A copy of the record of what the directory must hold.</param>
/// <param name="repairBytesMax">The log's option of the same name.</param>
/// <param name="startWith">Reads the copy as a process does. If its argument is true, it uses the shortest segments that are allowed.</param>
internal sealed class CorruptedStartups(NodeId node, SimulatedDisk disk, DurableShadow expected, int repairBytesMax, Func<bool, NodeRecovery> startWith)
{
    private readonly List<string> _faultLog = [];
    private PastCorruption _past;
    private RecoveryReason _claimed;
    private bool _hasShortSegments;

    /// <param name="isThorough">
    /// Whether the newest snapshot may be deleted too. That requires the log to have recorded which snapshot it depends on.
    /// </param>
    /// <param name="random">Selects the faults.</param>
    public void Run(bool isThorough, ref DeterministicRandom random)
    {
        try
        {
            GenerateSegments(shortChance: 0.3, ref random);
            if (isThorough && random.Chance(0.4)) LoseSnapshot();
            do
            {
                if (_past == PastCorruption.None || random.Chance(0.3)) Corrupt(ref random);
                if (random.Chance(0.3)) StartAndEnd(ref random);
                if (Start(hasStrays: random.Chance(0.1)) is not { } found) return;
                if (random.Chance(0.3)) StartAgain(found);
            }
            while (random.Chance(0.35));
        }
        catch (ViolationException wrong)
        {
            throw WithFaultLog(wrong);
        }
    }

    /// <summary>
    /// Removes the copy of the vote, a needed segment, or a synced end of the log. Startup must then fail or detect that data is missing,
    /// even after an interrupted startup.
    /// </summary>
    public void RunWithLostPart(ref DeterministicRandom random)
    {
        DiskTruth truth = Truth();
        if (truth.Copy is not { } copy || truth.Log is not [_, .., var last] || copy.Reach <= last.Address >> 32 << 32) return;
        if (expected.IsMarkedRecovering || truth.Regions.Any(place => place.WrongBits > 0)) return;
        GenerateSegments(shortChance: 0.7, ref random);
        DiskRegion? end = truth.Log.FindLast(place => place.HoldsEntry && place.File == last.File && place.Address < copy.Reach);
        string[] files = [.. truth.Log.Except(truth.Dropped).Concat(truth.Copies).Select(place => place.File).Distinct()];
        string file = files[random.Next(files.Length)];
        if (random.Chance(0.3)) end = null;
        if (end is null) Lose(disk, file);
        else CutShort(end.File, end.Offset);
        string lost = end is null ? file : $"{end.File} from {end.Offset} on";
        _faultLog.Add($"{lost} is lost");
        if (random.Chance(0.8)) EndEarly(ref random);
        try
        {
            if (Read().Storage.Recovery != RecoveryReason.Damaged) throw WithFaultLog(Wrong($"does not miss {lost}"));
        }
        catch (StorageDamagedException) when (end is null)
        {
            // Failing to start is also correct.
        }
        catch (StorageDamagedException rejection)
        {
            throw WithFaultLog(Wrong($"does not start, and its vote is in the copy: {rejection.Message}"));
        }
    }

    /// <summary>Runs a startup whose process crashes before the given number of disk changes are complete.</summary>
    public static void CrashDuringStartup(SimulatedDisk disk, int count, Func<NodeRecovery> start)
    {
        var faults = new DiskFaults();
        faults.Arm(new DiskFaultStep(0, DiskFaultKind.CrashBefore, null, count, 0, TimeSpan.Zero));
        CrashDuringStartup(disk, faults, start);
    }

    public static void Lose(SimulatedDisk disk, string file)
    {
        disk.Delete(file);
        disk.SyncDirectory();
    }

    private void CutShort(string name, long length)
    {
        using IDiskFile file = disk.Open(name);
        file.SetLength(length);
        file.Sync();
    }

    private static void CrashDuringStartup(SimulatedDisk disk, IDiskFaults faults, Func<NodeRecovery> start)
    {
        disk.Faults = faults;
        try
        {
            start();
        }
        catch (Exception end) when (end is SimulatedCrashException or StorageDamagedException)
        {
            // Only the next startup is checked.
        }

        (disk.Faults, disk.CapacityBytes) = (null, long.MaxValue);
        disk.ProcessCrash();
    }

    private DiskTruth Truth() => new(disk, repairBytesMax);

    /// <summary>
    /// Randomly switches to the shortest log segments, as an operator might. Otherwise the records that a startup appends to the log would
    /// rarely need a new segment, and that case would stay untested.
    /// </summary>
    private void GenerateSegments(double shortChance, ref DeterministicRandom random)
    {
        _hasShortSegments = random.Chance(shortChance);
        if (_hasShortSegments) _faultLog.Add("segments are made as short as they can be");
    }

    private ViolationException WithFaultLog(ViolationException wrong) =>
        new($"{wrong.Message}. On a copy of its directory, after: {string.Join("; ", _faultLog)}");

    private NodeRecovery Read() => startWith(_hasShortSegments);

    private void LoseSnapshot()
    {
        if (disk.Shown().LastOrDefault(name => name.EndsWith(".snap", StringComparison.Ordinal)) is not { } newest) return;
        _faultLog.Add($"{newest} is lost");
        Lose(disk, newest);
        _past |= PastCorruption.Snapshot;
    }

    /// <summary>
    /// Corrupts regions of the directory, often adjacent ones. It chooses only regions that a later log record or the second copy of the vote
    /// proves to have been synced, so that startup can tell the corruption from a torn write. If the copy is that proof, it stays intact.
    /// </summary>
    private void Corrupt(ref DeterministicRandom random)
    {
        DiskTruth truth = Truth();
        long reach = truth.Copy is { } copy && random.Chance(0.5) ? copy.Reach : 0;
        DiskRegion[] places = [.. truth.Regions.Where(place => place.Length > 0 && IsDurable(place))];
        if (places.Length == 0) return;
        RegionRole[] roles = [.. places.Select(place => place.Role).Distinct()];
        int at = -1;
        do
        {
            RegionRole role = roles[random.Next(roles.Length)];
            int[] ofRole = [.. Enumerable.Range(0, places.Length).Where(i => places[i].Role == role)];
            at = at >= 0 && random.Chance(0.4) ? Math.Clamp(at + (int)random.Between(-2, 2), 0, places.Length - 1)
                : random.Chance(0.4) ? ofRole[^1] : ofRole[random.Next(ofRole.Length)];
            CorruptionKind harm = random.Chance(0.2) ? CorruptionKind.Bit : (CorruptionKind)random.Next(4);
            _faultLog.Add($"{harm} in {places[at].Role} at {places[at].Offset} of {places[at].File}");
            TargetedCorruption.Apply(disk, places[at], harm, ref random);
        }
        while (random.Chance(0.5));

        bool IsDurable(DiskRegion place) => place.Role switch
        {
            RegionRole.Copy => reach == 0,
            > RegionRole.Copy => true,
            RegionRole.Header => place.Address + place.Length <= truth.KnownSyncedBefore,
            _ => place.Address + place.Length <= Math.Max(reach, truth.KnownSyncedBefore),
        };
    }

    private void StartAndEnd(ref DeterministicRandom random)
    {
        _past = new StartupChecker(node, Truth(), _past).Corruption;
        EndEarly(ref random);
    }

    private void EndEarly(ref DeterministicRandom random)
    {
        if (random.Chance(0.55))
        {
            int? kept = random.Chance(0.35) ? null : (int)random.Next(6);
            _faultLog.Add(kept is null ? "a start that ends before its notes" : "a start that ends between two notes");
            CrashDuringStartup(disk, new TornNotes(skipped: random.Chance(0.7) ? 0 : 1, kept), Read);
            return;
        }

        int count = (int)random.Between(6, 45);
        _faultLog.Add($"a start that ends at its change {count}");
        CrashDuringStartup(disk, count, Read);
    }

    /// <returns>Null if the startup fails and is allowed to.</returns>
    private NodeRecovery? Start(bool hasStrays)
    {
        DiskTruth before = Truth();
        var checker = new StartupChecker(node, before, _past);
        _faultLog.Add("a start");
        if (hasStrays) StrayFiles.Put(disk);
        NodeRecovery found;
        try
        {
            found = Read();
        }
        catch (StorageDamagedException rejection)
        {
            checker.OnRejected(rejection.Message, expected.StableEntries);
            return null;
        }

        disk.ProcessCrash();
        if (hasStrays) StrayFiles.TakeBack(node, disk);
        DiskTruth after = Truth();
        IReadOnlyList<LogPosition> settled = expected.StableEntries;
        checker.OnStarted(found, settled, after);
        CheckClaim(found, checker, settled);
        if (_past == PastCorruption.None && !expected.IsMarkedRecovering && HasPlainGap(before) && !found.Storage.MayBeFilled)
            throw Wrong($"has lost entries in the middle of its log and nothing else, and does not let peers fill the gap. Damaged: {before}");
        if (after.Dropped.Any() || disk.Shown().Any(IsLeftover)) throw Wrong($"leaves files that are of no use: {string.Join(", ", disk.Shown())}");
        expected.OnRecovered(node, found);
        (_past, _claimed) = (PastCorruption.None, found.Storage.Recovery);
        return found;
    }

    private void CheckClaim(NodeRecovery found, StartupChecker checker, IReadOnlyList<LogPosition> settled)
    {
        LogRecovery report = found.Storage;
        bool mayClaim = checker.MayClaimCorruption(settled) || checker.Corruption.HasFlag(PastCorruption.PossiblyTorn);
        if (report.Recovery != RecoveryReason.None && !expected.IsMarkedRecovering && !mayClaim)
            throw Wrong($"is recovering ({report.Recovery}), and has lost nothing that it cannot repair: {report.Damage}");
        if (report.Recovery == RecoveryReason.None && (_claimed != RecoveryReason.None || found.Log.LastIndex < expected.SnapshotBackedIndex))
            throw Wrong($"takes itself for whole with a log up to {found.Log.Last}; "
                + $"it was recovering ({_claimed}), or had a snapshot up to {expected.SnapshotBackedIndex}");
        if (report.EntriesAfterGap is [.., var last] && settled is [.., var acknowledged] && last.Index < acknowledged.Index)
            throw Wrong($"takes its log to have ended with {last.Position}, and has acknowledged {acknowledged}");
    }

    /// <summary>
    /// Returns whether the only corruption is a gap in the middle of the log, which the node must let its peers repair (Y5). That is the case if
    /// the log was only ever appended to, and some entries after the snapshot are unreadable, but the first and the last entry are readable.
    /// </summary>
    private static bool HasPlainGap(DiskTruth truth)
    {
        if (truth.Copy is not { IsMarkedIntact: true } || truth.IsSnapshotCorrupted || truth.EndsPossiblyTorn) return false;
        if (truth.Log.Exists(place => place.Role is RegionRole.Cut or RegionRole.Restart or RegionRole.Lost or RegionRole.Fill)) return false;
        DiskRegion[] entries = [.. truth.Log.Where(place => place.HoldsEntry)];
        DiskRegion[] lost = [.. truth.Log.Where(place => place.WrongBits > 0)];
        return lost.Length > 0 && entries.Zip(entries.Skip(1)).All(pair => pair.Second.Position.Index == pair.First.Position.Index + 1)
            && Array.TrueForAll(lost, place => place is { HoldsEntry: true, WrongBits: > 1 } && place != entries[0] && place != entries[^1]
                && place.Position.Index > truth.ReadableSnapshot.Index + 1);
    }

    private static bool IsLeftover(string name) => name.Split('-', '.') is ["wal", _, not "log"] or ["snapshot", "new"] or [.., "again"];

    /// <summary>Checks that a startup has recorded everything it found: the next one finds the same state, and has nothing to do.</summary>
    private void StartAgain(NodeRecovery first)
    {
        int records = Truth().Log.Count;
        NodeRecovery second = Start(hasStrays: false) ?? throw Wrong("is refused after it has started");
        if (Summarize(first) != Summarize(second)) throw Wrong($"starts with {Summarize(first)}, and again with {Summarize(second)}");
        if (second.Storage is not { Repairs: 0, TornBytes: 0 }) throw Wrong($"starts again, and repairs or cuts again: {second.Storage}");
        if (first.Storage is { Damage.Length: 0, Recovery: RecoveryReason.None } && Truth().Log.Count != records)
            throw Wrong("starts again, and adds to its log");

        static string Summarize(NodeRecovery found) =>
            $"{found.HardState}, {found.Snapshot}, a log up to {found.Log.Last}, "
            + $"whole: {found.Storage.Recovery == RecoveryReason.None}, may be filled: {found.Storage.MayBeFilled}";
    }

    private ViolationException Wrong(string what) => new($"ROT {node} {what}");
}
