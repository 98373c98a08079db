using System.Numerics;
using DEngine.Core.Persistence;
using DEngine.Core.Recovery;
using DEngine.Core.Scrub;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Oracle;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World.Disks;
using DEngine.Storage.Pages;
using DEngine.Storage.Snapshots;
using DEngine.Storage.Wal;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.World.Nodes;

/// <summary>Corrupts durable data, and checks what the node detects.</summary>
internal sealed partial class SimulatedNode
{
    /// <summary>
    /// The number of scrub passes after which corruption must be gone: the one in progress when it occurred, one that finds it, and one by the end of which it
    /// is repaired.
    /// </summary>
    private const int PassesAllowed = 3;

    private readonly long[] _passes = new long[2];

    /// <summary>Whether the log has had unrepairable corruption at some time in this incarnation.</summary>
    private bool _wasLogCorrupted;
    private bool _hasNewCorruption;
    private int _readsReported;

    /// <summary>What a startup would find on the disk, as of the last call of <see cref="InspectDisk"/>.</summary>
    public DiskFinding Finding { get; private set; }

    /// <summary>
    /// Whether the node has scrubbed its entire disk often enough, since the last corruption and since its startup, that the corruption must be gone.
    /// </summary>
    public bool HasScrubbed => _passes[0] >= PassesAllowed && _passes[1] >= PassesAllowed;

    /// <summary>The most bytes that one step of a scrub has read. The scrub rests for them at its pace, even if that data has been deleted since.</summary>
    public long LargestScrubStep { get; private set; }

    /// <summary>Corrupts one bit, or the given number of bytes, of data that was synced long enough ago. Returns false if there is no such data yet.</summary>
    public bool CorruptSyncedData(long where, int bytes, bool isInValue = false)
    {
        if ((!isInValue ? Faults.Locate(Disk, where) : Node is null ? null : Pages?.LocateValue(where)) is not { } place) return false;
        byte[] content = Disk.Peek(place.File);
        if (place.Offset >= content.Length) return false;
        if (bytes == 0)
        {
            FlipBit(place.File, place.Offset, (int)(where & 7));
            return true;
        }

        OnCorrupted(place.File);
        DeterministicRandom random = _streams.Of(Concern.DiskAtCrash, Position, where);
        int count = Faults.CountConfirmed(place.File, place.Offset, Math.Min(bytes, content.Length - (int)place.Offset));
        for (int bit = 0; bit < 8 * count; bit++)
        {
            if (random.Chance(0.5)) Disk.FlipBit(place.File, place.Offset + (bit / 8), bit % 8);
        }

        return true;
    }

    /// <summary>
    /// Makes the given number of bytes of a page unreadable, starting at one of its values. The page's summary is spared, because every startup needs it.
    /// </summary>
    public void AddBadSector(long value, int bytes)
    {
        if (Node is null || Pages?.LocateValue(value) is not { } place || !Disk.Exists(place.File)) return;
        OnCorrupted(place.File);
        long valuesEnd = Pages.Store.Volume.Pages.First(page => PageName.Of(page.Number) == place.File).Head.SummaryOffset;
        Faults.Sectors.Add(place.File, place.Offset, Math.Clamp(bytes, 1, valuesEnd - place.Offset));
    }

    /// <summary>Flips one bit, whether or not it is synced.</summary>
    public void FlipBit(string file, long offset, int bit)
    {
        OnCorrupted(file);
        Disk.FlipBit(file, offset, bit);
    }

    /// <summary>Corrupts a region that is selected by its role. Returns false if no such region is known to be durable.</summary>
    public bool Corrupt(DamageStep step)
    {
        if (TargetedCorruption.Find(Disk, step, _plan.Disk.MendBytesMax) is not { } place) return false;
        OnCorrupted(place.File);
        DeterministicRandom random = _streams.Of(Concern.Damage, Position, _world.Queue.Now.Ticks);

        // Flipped bits survive a power loss. If the power loss restored an older copy underneath them, the three copies would combine into a fourth one with a
        // valid checksum.
        bool mayForge = step.Kind == CorruptionKind.Misdirected && place.Role == RegionRole.Copy && !TargetedCorruption.IsDurable(Disk, place);
        TargetedCorruption.Apply(Disk, place, mayForge ? CorruptionKind.Garbage : step.Kind, ref random);
        return true;
    }

    /// <summary>Inverts one byte in each file that exists only during a transfer.</summary>
    public void CorruptTransferFiles(long offset)
    {
        foreach (string file in Disk.Shown().Where(name => PageName.IsScratch(name) || name.EndsWith(".part", StringComparison.Ordinal)))
        {
            long length = Disk.LengthOf(file);
            for (int bit = 0; bit < 8 && length > 0; bit++) FlipBit(file, offset % length, bit);
        }
    }

    public void Misdirect(MisdirectStep step) => Faults.Misdirected = new MisdirectedWrite(Disk, step, _plan.Disk.MendBytesMax);

    /// <summary>Whether, according to the oracle, the node is missing acknowledged data, or would be if it restarted now.</summary>
    public bool IsMissingAcknowledgedData =>
        IsIncomplete || IsBroken || Faults.Misdirected is not null || (IsCorrupted && CreateStartupChecker().Corruption != PastCorruption.None) || HasLostValue;

    /// <summary>Whether a page is so corrupted that one of its values can be recovered only from a peer.</summary>
    public bool HasLostValue => _corruptedPages.Count > 0 && (Node is null ? HasCorruptedPage : Pages?.HasLostValue() == true);

    /// <summary>Whether any page is corrupted beyond repair, including a page that only a checkpoint refers to.</summary>
    public bool HasCorruptedPage => _corruptedPages.Any(IsBeyondRepair);

    /// <summary>Whether the node may encounter corruption. From the node's point of view, a failed read is corruption too.</summary>
    public bool MayEncounterCorruption => _corruptedPages.Count > 0 || Faults.HasFailedRead;

    /// <summary>Whether the node's next startup may recover less than <see cref="Durable"/> contains.</summary>
    public bool MayHaveLostMore =>
        _mayHaveDropped || IsBroken || Faults.Misdirected is not null || (IsCorrupted && CreateStartupChecker().Corruption != PastCorruption.None);

    public DiskTruth ReadTruth(SimulatedDisk disk) => new(disk, _plan.Disk.MendBytesMax);

    public StartupChecker CreateStartupChecker() => new(Id, ReadTruth(Disk), _truth.Corruption, IsOnlyNode);

    /// <summary>
    /// Checks that a failed startup is justified. A node without peers replays its log as it starts, and cannot pass an entry that reads a lost value. A trial
    /// startup, which replays nothing, then checks the rest.
    /// </summary>
    public void CheckFailedStartup(IOException failure)
    {
        if (failure is StorageDamagedException && IsOnlyNode && HasCorruptedPage) _ = TryStart();
        else CreateStartupChecker().OnRejected(failure.Message, Durable.StableEntries);
    }

    private bool IsBeyondRepair(long page) => Disk.Shown().Contains(PageName.Of(page))
        && (Faults.Sectors.AnyInRange(PageName.Of(page)) || Disk.FlipsOf(PageName.Of(page)).Values.Sum(bits => BitOperations.PopCount(bits)) > 1);

    private void ShowMisdirectedWrite()
    {
        if (Faults.Misdirected is not { } write || !write.IsDue()) return;
        OnCorrupted(write.File!);
        write.Show();
        Faults.Struck.Add(write.Step);
        Faults.Misdirected = null;
    }

    private void OnCorrupted(string file)
    {
        _truth = _truth with { IsCorrupted = true };
        if (PageName.TryParse(file, out long page)) _corruptedPages.Add(page);
        _world.Contents.Add(Quantity.Damages);
        Home.CorruptedSnapshots.OnCorrupting(Id, file, Disk.Peek(file));
        _hasNewCorruption = true;
        _passes.AsSpan().Clear();
        CorruptionCount++;
    }

    /// <summary>Sets <see cref="Finding"/> to what a startup would find, by trying one on a copy of the disk.</summary>
    public void InspectDisk()
    {
        // A torn write may have been mistaken for corruption.
        Finding = IsBroken || _truth.Owner != Position ? DiskFinding.Unusable : DiskFinding.Intact;
        if ((IsCorrupted || Durable.IsMarkedRecovering) && Finding == DiskFinding.Intact) Finding = TryStart().Finding;
    }

    /// <summary>Tries a startup on a copy of the disk. Returns a description of the corruption that it finds, or an empty string if there is none.</summary>
    public string FindCorruption() => TryStart().Damage;

    /// <summary>
    /// Tries a startup on a copy of the disk. Returns the finding, and the startup's description of any corruption, which is empty if there is none.
    /// </summary>
    public (DiskFinding Finding, string Damage) TryStart()
    {
        SimulatedDisk copy = Disk.Copy();
        copy.ProcessCrash();

        // Remove the capacity limit. A full disk may delay the startup, which says nothing about the disk's contents.
        copy.CapacityBytes = long.MaxValue;
        StartupChecker startupChecker = CreateStartupChecker();
        try
        {
            bool isRepaired = BeginIncarnation(copy).IsRepaired;
            var pages = new SimulatedPages(Id, copy, PageOptions with { PageBytes = 4 << 20 }, hit: []);
            NodeRecovery found = NodeRecovery.Read(
                new WriteAheadLog(copy, LogOptions()), new PagedSnapshots(new SnapshotFiles(copy), pages.Files, pages.Store),
                MachineOver(new OnceOnlyStore(Id, _plan.TreeFill, pages)), _plan.Node.Sessions, IsOnlyNode);
            found.Restore?.Dispose();
            startupChecker.OnStarted(found, Durable.StableEntries, ReadTruth(copy));
            Home.Recoveries.CheckClaim(Position, Id, found, _mayLackUnsynced,
                startupChecker.MayClaimCorruption(Durable.StableEntries), startupChecker.Corruption);
            string corruption = found.Storage.Damage;
            int repairs = found.Storage.Repairs + (isRepaired ? 1 : 0);
            if (repairs > 0) corruption = $"{repairs} regions to repair; {corruption}";
            return (found.Storage.Recovery == RecoveryReason.Damaged ? DiskFinding.Corrupted : DiskFinding.Intact, corruption);
        }
        catch (StorageDamagedException unusable)
        {
            startupChecker.OnRejected(unusable.Message, Durable.StableEntries);
            return (DiskFinding.Unusable, unusable.Message);
        }
    }

    private void BeforeScrub()
    {
        _wasLogCorrupted |= _hasNewCorruption && ReadTruth(Disk).IsLogCorrupted;
        _hasNewCorruption = false;
    }

    private void OnScrubbed(in ScrubStep step, bool isLog)
    {
        Syncs.EndScrub();
        LargestScrubStep = Math.Max(LargestScrubStep, step.Bytes);
        if (step.EndsPass) _passes[isLog ? 0 : 1]++;
        if (step.Repaired.Length == 0 && step.Damage.Length == 0) return;

        // From the node's point of view a failed read is corruption, so each failed read justifies one report.
        bool isTrue = IsCorrupted && (step.Damage.Length == 0 || !isLog || _wasLogCorrupted);
        if (!isTrue && ++_readsReported > Faults.FailedReads)
            throw new ViolationException($"SCRUB {Id} reports corruption where there is none, or none that it could not repair: {step.Repaired}{step.Damage}");
    }
}
