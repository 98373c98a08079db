using DEngine.Protocol.Primitives;
using DEngine.Simulation.Oracle;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.World.Disks;

/// <summary>Finds and corrupts the region that a <see cref="DamageStep"/> targets.</summary>
internal static class TargetedCorruption
{
    /// <summary>
    /// Finds the targeted region. A record qualifies only if a later durable record says that it was synced, because the corruption would otherwise look like a
    /// torn write (docs/internals/wal-format.md).
    /// </summary>
    public static DiskRegion? Find(SimulatedDisk disk, DamageStep step, int repairBytesMax)
    {
        DiskTruth durable = ReadDurable(disk, repairBytesMax);
        var truth = new DiskTruth(disk, repairBytesMax);
        IEnumerable<DiskRegion> meant = step.Role is { } role
            ? truth.Regions.Where(place => place.Role == role)
            : truth.Log.Where((place, at) => place.Role != RegionRole.Header && truth.Log[at - 1].Role == RegionRole.Header);
        if (step.Kind == CorruptionKind.TailBit) return meant.LastOrDefault(IsAmbiguousTail);
        DiskRegion[] places = [.. meant.Where(place => place.Length > 0 && (place.Address + place.Length <= durable.KnownSyncedBefore || IsNoTear(place)))];
        return places.Length == 0 ? null : places[^(1 + (step.Back % places.Length))];

        // A sector is written atomically, so one wrong bit within a sector is recognizable as corruption even at the very end of the log.
        bool IsNoTear(DiskRegion place) => step.Kind == CorruptionKind.Bit && place.Length <= Math.Min(repairBytesMax, 512 - (place.Offset % 512))
            && durable.Log.Contains(place) && durable.Log.TrueForAll(any => any.WrongBits == 0);

        // A record whose part of some sector is all zeros counts as torn, so each part must keep a set bit.
        bool IsAmbiguousTail(DiskRegion place) => place.Address >= durable.KnownSyncedBefore && place.Length <= repairBytesMax
            && durable.Log.Contains(place) && durable.Log.TrueForAll(any => any.WrongBits == 0)
            && disk.Peek(place.File).Index().Skip(place.Offset).Take(place.Length).GroupBy(at => at.Index / 512).ToArray() is { Length: > 1 } sectors
            && Array.TrueForAll(sectors, sector => sector.Count(at => at.Item != 0) > 1);
    }

    /// <summary>Reads what survives any power loss.</summary>
    public static DiskTruth ReadDurable(SimulatedDisk disk, int repairBytesMax)
    {
        using SimulatedDisk synced = AfterPowerLoss(disk);
        return new DiskTruth(synced, repairBytesMax);
    }

    /// <summary>Returns whether the region's bytes survive any power loss unchanged.</summary>
    public static bool IsDurable(SimulatedDisk disk, DiskRegion place)
    {
        using SimulatedDisk synced = AfterPowerLoss(disk);
        return synced.Exists(place.File) && synced.Peek(place.File).Skip(place.Offset).Take(place.Length)
            .SequenceEqual(disk.Peek(place.File).Skip(place.Offset).Take(place.Length));
    }

    public static void Apply(SimulatedDisk disk, DiskRegion place, CorruptionKind corruptionKind, ref DeterministicRandom random)
    {
        byte[] content = disk.Peek(place.File);
        if (corruptionKind == CorruptionKind.TailBit) corruptionKind = CorruptionKind.Bit;

        // Half of the time, start within the leading header fields.
        int from = corruptionKind is CorruptionKind.Bit or CorruptionKind.Garbage
            ? (int)random.Next(random.Chance(0.5) ? Math.Min(place.Length, 56) : place.Length)
            : 0;
        int count = corruptionKind switch { CorruptionKind.Bit => 1, CorruptionKind.Garbage => (int)random.Between(1, 40), _ => place.Length };
        int shift = place.Offset >= place.Length ? -place.Length : place.Length;
        for (int at = place.Offset + from; at < place.Offset + Math.Min(place.Length, from + count); at++)
        {
            long flips = corruptionKind switch
            {
                CorruptionKind.Bit => 1 << (int)random.Next(8),
                CorruptionKind.Garbage => random.Between(1, 255),
                CorruptionKind.Zeros => content[at],
                _ => content[at] ^ content[(at + shift) % content.Length],
            };
            for (int bit = 0; bit < 8; bit++)
            {
                if ((flips >> bit & 1) != 0) disk.FlipBit(place.File, at, bit);
            }
        }
    }

    private static SimulatedDisk AfterPowerLoss(SimulatedDisk disk)
    {
        SimulatedDisk synced = disk.Copy();
        DeterministicRandom unused = DeterministicRandom.For(0, 0);
        synced.PowerLoss(ref unused, PowerLossPolicy.LoseEverything);
        return synced;
    }
}
