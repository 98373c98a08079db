using System.Numerics;
using DEngine.Core.Persistence;
using DEngine.Core.Recovery;
using DEngine.Core.Scrub;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Answers;
using DEngine.Simulation.Oracle;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World.Disks;
using DEngine.Storage.Pages;
using DEngine.Storage.Snapshots;
using DEngine.Storage.Wal;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.World.Nodes;

/// <summary>Damage to what the disk has promised to keep, and what the node finds of it.</summary>
internal sealed partial class SimulatedNode
{
    /// <summary>The one that was under way when the damage came, one that finds it, and one by which it is put right.</summary>
    private const int PassesOwed = 3;

    private readonly long[] _passes = new long[2];

    /// <summary>Damage beyond repair has been in its log at some time of this life.</summary>
    private bool _wasLogHurt;
    private bool _hasNewDamage;
    private int _readsReported;

    /// <summary>What a start would find on the disk, as of <see cref="LookAtDisk"/>.</summary>
    public DiskFinding Finding { get; private set; }

    /// <summary>Since its disk was last damaged, and since it started, it has read all of it again so often that the damage must be gone.</summary>
    public bool HasScrubbed => _passes[0] >= PassesOwed && _passes[1] >= PassesOwed;

    /// <summary>
    /// Damages what was synced long enough ago: one bit, or so many bytes; false when there is nothing there yet.
    /// </summary>
    public bool Rot(long where, int bytes, bool isInValue = false)
    {
        if ((!isInValue ? Faults.Locate(Disk, where) : Node is null ? null : Pages?.LocateValue(where)) is not { } place) return false;
        byte[] content = Disk.Peek(place.File);
        if (place.Offset >= content.Length) return false;
        if (bytes == 0)
        {
            FlipBit(place.File, place.Offset, (int)(where & 7));
            return true;
        }

        OnRotten(place.File);
        DeterministicRandom random = _draws.Of(Concern.DiskAtCrash, Position, where);
        int count = Faults.CountWitnessed(place.File, place.Offset, Math.Min(bytes, content.Length - (int)place.Offset));
        for (int bit = 0; bit < 8 * count; bit++)
        {
            if (random.Chance(0.5)) Disk.FlipBit(place.File, place.Offset + (bit / 8), bit % 8);
        }

        return true;
    }

    /// <summary>Makes so many bytes of a page unreadable, from one of its values on. The summary is spared, because no start could do without it.</summary>
    public void Wear(long value, int bytes)
    {
        if (Node is null || Pages?.LocateValue(value) is not { } place || !Disk.Exists(place.File)) return;
        OnRotten(place.File);
        long valuesEnd = Pages.Store.Volume.Pages.First(page => PageName.Of(page.Number) == place.File).Head.SummaryOffset;
        Faults.Sectors.Add(place.File, place.Offset, Math.Clamp(bytes, 1, valuesEnd - place.Offset));
    }

    /// <summary>Turns one bit over, synced or not.</summary>
    public void FlipBit(string file, long offset, int bit)
    {
        OnRotten(file);
        Disk.FlipBit(file, offset, bit);
    }

    /// <summary>Damages a place of a role; false: there is none that is known to be durable.</summary>
    public bool Damage(DamageStep step)
    {
        if (AimedDamage.Find(Disk, step, _plan.Disk.MendBytesMax) is not { } place) return false;
        OnRotten(place.File);
        DeterministicRandom random = _draws.Of(Concern.Damage, Position, _world.Queue.Now.Ticks);

        // Flipped bits outlast a loss of power. If that brought an older copy back under them, the three would add up to a fourth with a right checksum.
        bool mayForge = step.Harm == Harm.Misdirected && place.Role == PlaceRole.Copy && !AimedDamage.IsDurable(Disk, place);
        AimedDamage.Apply(Disk, place, mayForge ? Harm.Garbage : step.Harm, ref random);
        return true;
    }

    public void Misdirect(MisdirectStep step) => Faults.Misdirected = new MisdirectedWrite(Disk, step, _plan.Disk.MendBytesMax);

    /// <summary>By the oracle it lacks something that it has acknowledged, or would if it started now.</summary>
    public bool IsHurt => IsIncomplete || IsBroken || Faults.Misdirected is not null || (IsRotten && JudgeOfStart().Harm != PastHarm.None) || HasLostValue;

    /// <summary>A page is so damaged that only a peer may have one of its values.</summary>
    public bool HasLostValue => _hitPages.Count > 0 && (Node is null ? HasDamagedPage : Pages?.HasLostValue() == true);

    /// <summary>Also one that only a checkpoint names.</summary>
    public bool HasDamagedPage => _hitPages.Any(IsBeyondRepair);

    /// <summary>A read that has failed is damage as far as the node can know.</summary>
    public bool MayMeetDamage => _hitPages.Count > 0 || Faults.HasFailedRead;

    /// <summary>Its next start may give back less than <see cref="Durable"/> holds.</summary>
    public bool MayHaveLostMore =>
        _mayHaveDropped || IsBroken || Faults.Misdirected is not null || (IsRotten && JudgeOfStart().Harm != PastHarm.None);

    public DiskTruth ReadTruth(SimulatedDisk disk) => new(disk, _plan.Disk.MendBytesMax);

    public StartJudge JudgeOfStart() => new(Id, ReadTruth(Disk), _truth.Harm);

    private bool IsBeyondRepair(long page) => Disk.Shown().Contains(PageName.Of(page))
        && (Faults.Sectors.AreIn(PageName.Of(page)) || Disk.FlipsOf(PageName.Of(page)).Values.Sum(bits => BitOperations.PopCount(bits)) > 1);

    private void ShowMisdirectedWrite()
    {
        if (Faults.Misdirected is not { } write || !write.IsDue()) return;
        OnRotten(write.File!);
        write.Show();
        Faults.Struck.Add(write.Step);
        Faults.Misdirected = null;
    }

    private void OnRotten(string file)
    {
        _truth = _truth with { IsRotten = true };
        if (PageName.TryParse(file, out long page)) _hitPages.Add(page);
        _world.Contents.Add(Quantity.Damages);
        Home.Rotten.OnRot(Id, file, Disk.Peek(file));
        _hasNewDamage = true;
        _passes.AsSpan().Clear();
        DamageCount++;
    }

    /// <summary>Tries on a copy what a start would find.</summary>
    public void LookAtDisk()
    {
        // A torn write may have been taken for damage.
        Finding = IsBroken || _truth.Owner != Position ? DiskFinding.Unusable : DiskFinding.Whole;
        if ((IsRotten || Durable.SaysRecovering) && Finding == DiskFinding.Whole) Finding = TryStart().Finding;
    }

    /// <summary>Tries on a copy what of the disk a start would find damaged; empty: nothing.</summary>
    public string FindDamage() => TryStart().Damage;

    /// <summary>Tries on a copy what a start would make of the disk, and what it would say of it; nothing to say: empty.</summary>
    public (DiskFinding Finding, string Damage) TryStart()
    {
        SimulatedDisk copy = Disk.Copy();
        copy.ProcessCrash();

        // A full disk may put the start off, and says nothing of what there is on it.
        copy.CapacityBytes = long.MaxValue;
        StartJudge judge = JudgeOfStart();
        try
        {
            bool isRepaired = BeginLife(copy).IsRepaired;
            var pages = new SimulatedPages(Id, copy, PageOptions with { PageBytes = 4 << 20 }, hit: []);
            NodeRecovery found = NodeRecovery.Read(
                new WriteAheadLog(copy, LogOptions()), new PagedSnapshots(new SnapshotFiles(copy), pages.Files, pages.Store),
                MachineOver(new OnceOnlyStore(Id, _plan.TreeFill, pages)), _plan.Node.Sessions);
            found.Restore?.Dispose();
            judge.OnStarted(found, Durable.Settled, ReadTruth(copy));
            Home.Recoveries.JudgeClaim(Position, Id, found, _mayLackUnsynced, judge.MayClaimDamage(Durable.Settled), judge.Harm);
            string damage = found.Storage.Damage;
            int repairs = found.Storage.Repairs + (isRepaired ? 1 : 0);
            if (repairs > 0) damage = $"{repairs} places to put right; {damage}";
            return (found.Storage.Recovery == RecoveryReason.Damaged ? DiskFinding.Damaged : DiskFinding.Whole, damage);
        }
        catch (StorageDamagedException unusable)
        {
            judge.OnRefused(unusable.Message);
            return (DiskFinding.Unusable, unusable.Message);
        }
    }

    private void BeforeScrub()
    {
        _wasLogHurt |= _hasNewDamage && ReadTruth(Disk).IsLogHurt;
        _hasNewDamage = false;
    }

    private void OnScrubbed(in ScrubStep step, bool isLog)
    {
        Syncs.EndScrub();
        if (step.EndsPass) _passes[isLog ? 0 : 1]++;
        if (step.Repaired.Length == 0 && step.Damage.Length == 0) return;

        // A read that has failed is damage as far as the node can know, and explains one report.
        bool isTrue = IsRotten && (step.Damage.Length == 0 || !isLog || _wasLogHurt);
        if (!isTrue && ++_readsReported > Faults.FailedReads)
            throw new ViolationException($"SCRUB {Id} reports damage where there is none, or none that it could not repair: {step.Repaired}{step.Damage}");
    }
}
