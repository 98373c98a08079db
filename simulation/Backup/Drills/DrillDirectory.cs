using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Oracle;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World.Disks;
using DEngine.Storage.Directories;
using DEngine.Storage.Disk;
using DEngine.Storage.Pages;
using DEngine.Testing;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Backups.Drills;

/// <summary>The copy of a data directory on which a drill runs, with the faults that strike it and the commands that change it.</summary>
internal sealed class DrillDirectory : IDiskFaults
{
    private const int InterruptionsMax = 2;

    /// <summary>Files that an operator keeps in the directory, and that no command may touch.</summary>
    private static readonly string[] OperatorFiles = ["identity.pem", "snapshot-monday.snap", "recovered-notes.txt"];

    private static readonly DiskFaultKind[] Interruptions = [DiskFaultKind.CrashBefore, DiskFaultKind.CrashAfter, DiskFaultKind.IoError, DiskFaultKind.Full];

    private readonly BadSectors _sectors = new();
    private DeterministicRandom _random;

    /// <param name="original">The node's disk, which is not changed.</param>
    /// <param name="random">Selects the faults.</param>
    public DrillDirectory(SimulatedDisk original, DeterministicRandom random)
    {
        (Disk, _random) = (original.Copy(), random);
        Disk.ProcessCrash();
        (Disk.CapacityBytes, Disk.Faults) = (long.MaxValue, this);
        foreach (string name in OperatorFiles) Disk.Create(name).Dispose();
        Disk.PowerLoss(ref _random, PowerLossPolicy.KeepEverything);
    }

    public SimulatedDisk Disk { get; }

    public static void Write(IDisk disk, string name, byte[] bytes)
    {
        using IDiskFile file = disk.Create(name);
        file.Write(0, bytes);
        file.Sync();
    }

    public DiskFault Before(in DiskOperation operation) => _sectors.Strike(operation) ? new DiskFault(DiskFaultKind.IoError) : DiskFault.None;

    /// <summary>Loses, corrupts or makes unreadable up to three pages, if there are any.</summary>
    public void HarmPages()
    {
        for (long count = _random.Between(1, 3); count > 0; count--)
        {
            if (Pick(static name => PageName.TryParse(name, out _)) is not { } page) return;
            int length = (int)Disk.LengthOf(page), offset = (int)_random.Next(length);
            long kind = _random.Next(8);
            if (kind == 0) Disk.Lose(page);
            else if (kind == 1) _sectors.Add(page, offset, 1);
            else TargetedCorruption.Apply(Disk, new DiskRegion(page, offset, length - offset, default, default, 0), CorruptionKind.Garbage, ref _random);
        }
    }

    /// <summary>Loses a file that is not a page, or corrupts a region of the log or of a snapshot.</summary>
    public void HarmLog(int repairBytesMax)
    {
        RegionRole role = _random.Next(5) switch { 0 => RegionRole.Header, 1 => RegionRole.Copy, 2 => RegionRole.SnapshotChunk, _ => RegionRole.Entry };
        var step = new DamageStep(0, role, (int)_random.Next(64), _random.Chance(0.3) ? CorruptionKind.Bit : CorruptionKind.Garbage);
        if (_random.Chance(0.3) && Pick(static name => NodeFiles.Includes(name) && !PageName.TryParse(name, out _)) is { } lost) Disk.Lose(lost);
        else if (TargetedCorruption.Find(Disk, step, repairBytesMax) is { } region) TargetedCorruption.Apply(Disk, region, step.Kind, ref _random);
    }

    /// <summary>Runs an action that must leave the node's files as they are.</summary>
    public T Unchanged<T>(string what, Func<T> action)
    {
        string before = Fingerprint();
        T result = action();
        return Fingerprint() == before ? result : throw new ViolationException($"BAK {what} changes the directory");
    }

    /// <summary>
    /// Runs a command as an operator does: again after each failure or power loss, unless a node would start on the directory and the old files are gone. The
    /// caller checks the result, so a half-finished change that is not marked as such fails that check.
    /// </summary>
    public void RunToCompletion(Action command)
    {
        string before = Fingerprint();
        for (long left = _random.Between(0, InterruptionsMax); left > 0; left--)
        {
            long at = Disk.OperationCount + _random.Next(_random.Chance(0.5) ? 20 : 100);
            if (TryRun(command, new FaultAt(at, new DiskFault(Interruptions[_random.Next(Interruptions.Length)])))) break;
            if (DirectoryChange.FindUnfinished(Disk) is null && Fingerprint() != before) break;
        }

        if (DirectoryChange.FindUnfinished(Disk) is not null || Fingerprint() == before) command();
        Disk.PowerLoss(ref _random, PowerLossPolicy.LoseEverything);
        if (DirectoryChange.FindUnfinished(Disk) is { } unfinished) throw new ViolationException($"BAK a completed {unfinished} is marked as unfinished");
        if (Array.Find(OperatorFiles, name => !Disk.Exists(name)) is { } gone) throw new ViolationException($"BAK the operator's file {gone} is deleted");
    }

    private bool TryRun(Action command, FaultAt fault)
    {
        Disk.Faults = fault;
        try
        {
            command();
            return true;
        }
        catch (Exception failure) when (failure is SimulatedCrashException or IOException)
        {
            Disk.PowerLoss(ref _random, PowerLossPolicy.Shuffle);
            return false;
        }
        finally
        {
            Disk.Faults = null;
        }
    }

    private string? Pick(Func<string, bool> isWanted) =>
        Disk.Shown().Where(name => isWanted(name) && Disk.LengthOf(name) > 0).ToArray() is [_, ..] names ? names[_random.Next(names.Length)] : null;

    private string Fingerprint() => string.Join(' ', Disk.Shown().Where(NodeFiles.Includes).Select(name => $"{name} {Crc32C.Compute(Disk.Peek(name))}"));
}
