using DEngine.Core.StateMachine;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Storage.Backups;
using DEngine.Storage.Snapshots;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Backups;

/// <summary>
/// Checks that a backup passes verification, however it is split into pieces for reading. A backup that has a flipped bit, is truncated or has extra bytes must
/// fail verification, and must not be restored.
/// </summary>
internal static class BackupFileChecker
{
    private const int Rounds = 3;

    /// <returns>The backup's snapshot ID, as determined by the verifier.</returns>
    public static SnapshotId Verify(Backup backup, ref DeterministicRandom random)
    {
        SnapshotVerifier verifier = Read(backup.Bytes, ref random);
        if (!verifier.IsWhole) throw new ViolationException($"BAK {backup} does not verify: {string.Join("; ", verifier.Damage)}");
        return verifier.Last == backup.Last ? verifier.Id : throw new ViolationException($"BAK {backup} reports that it ends at {verifier.Last}");
    }

    /// <summary>Checks that corrupted copies of the backup are rejected. Every chunk is equally likely to be corrupted, however short it is.</summary>
    public static void CheckCorrupted(Backup backup, Func<IStateMachine> createMachine, ref DeterministicRandom random)
    {
        SnapshotId id = Verify(backup, ref random);
        byte[] intact = backup.Bytes;
        List<int> borders = [0];
        new SnapshotVerifier((in chunk, _) => borders.Add((int)chunk.Offset)).Add(intact);
        borders.Add(intact.Length);
        for (int round = 0; round < Rounds; round++)
        {
            int chunk = (int)random.Next(borders.Count - 1);
            int at = (int)random.Between(borders[chunk], borders[chunk + 1] - 1);
            byte[] flipped = [.. intact];
            flipped[at] ^= (byte)(1 << (int)random.Next(8));
            int length = random.Chance(0.5) ? borders[chunk] : at;
            CheckCorruptedCopy(flipped, $"with a flipped bit in byte {at}", ref random);
            CheckCorruptedCopy(intact[..length], $"truncated to {length} bytes", ref random);
        }

        CheckCorruptedCopy([.. intact, 0], "with an extra byte after its end", ref random);

        void CheckCorruptedCopy(byte[] corrupted, string how, ref DeterministicRandom random)
        {
            Backup wrong = backup with { Bytes = corrupted };
            CheckUnverified(wrong, how, ref random);
            CheckUnrestored(wrong, how, id, createMachine());
        }
    }

    public static void CheckUnverified(Backup corrupted, string how, ref DeterministicRandom random)
    {
        if (Read(corrupted.Bytes, ref random).IsWhole) throw new ViolationException($"BAK {corrupted} verifies {how}");
    }

    public static void CheckUnrestored(Backup corrupted, string how, SnapshotId id, IStateMachine machine)
    {
        if (!IsRejected(corrupted.Bytes, id, machine)) throw new ViolationException($"BAK {corrupted} is restored {how}, or leaves files behind");
    }

    /// <summary>
    /// Checks that a power loss during a restore leaves the directory with either the complete backup or nothing that a node would use at startup.
    /// </summary>
    public static void CheckInterrupted(Backup backup, SimulatedDisk disk)
    {
        if (disk.Shown().Any(name => name.EndsWith(".snap", StringComparison.Ordinal) && !disk.Peek(name).AsSpan().SequenceEqual(backup.Bytes)))
            throw new ViolationException($"BAK a power loss during a restore of {backup} leaves a snapshot that is not the backup");
    }

    private static SnapshotVerifier Read(ReadOnlySpan<byte> bytes, ref DeterministicRandom random)
    {
        var verifier = new SnapshotVerifier();
        int longest = random.Chance(0.5) ? 16 + (bytes.Length / 100) : bytes.Length;
        while (!bytes.IsEmpty)
        {
            int count = (int)random.Between(1, Math.Min(longest, bytes.Length));
            verifier.Add(bytes[..count]);
            bytes = bytes[count..];
        }

        verifier.Complete();
        return verifier;
    }

    /// <summary>
    /// Returns true if the restore rejects the file and leaves no files behind. This simulates a file that is corrupted after it was verified but before it is
    /// restored.
    /// </summary>
    private static bool IsRejected(byte[] corrupted, SnapshotId id, IStateMachine machine)
    {
        using var disk = new SimulatedDisk();
        using var source = new MemoryStream(corrupted);
        try
        {
            BackupRestore.Restore(source, id, disk, "the directory", machine);
            return false;
        }
        catch (InvalidDataException)
        {
            return disk.Shown().Count == 0;
        }
    }
}
