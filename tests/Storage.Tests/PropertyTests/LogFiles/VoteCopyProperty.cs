using DEngine.Core.Log;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Oracle;
using DEngine.Storage.Disk;
using DEngine.Storage.Tests.PropertyTests.LogWriting;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Testing.Disk;
using Xunit.Sdk;

namespace DEngine.Storage.Tests.PropertyTests.LogFiles;

/// <summary>
/// Checks the hard-state file, which holds a second copy of the vote, in isolation. The file has two slots with two halves each. The test first
/// reads files whose four halves are generated one by one according to docs/internals/wal-format.md, each intact or with one flaw. It then
/// writes the file on a disk that rejects writes, and has it repaired after corruption.
/// </summary>
internal sealed class VoteCopyProperty : IDisposable
{
    private const int HalfBytes = 256, SlotBytes = 512;
    private const long LostReach = (long)int.MaxValue << 32;
    private const uint IncarnationNumber = 9;

    private readonly SimulatedDisk _disk = new();
    private readonly RandomDiskFaults _faults;
    private readonly HardStateFile _file;
    private readonly ulong _owner;
    private DeterministicRandom _random;
    private (int Writes, int Syncs) _cost;
    private bool _wasDeleteRejected;

    private VoteCopyProperty(DeterministicRandom random)
    {
        _random = random;
        _owner = (ulong)_random.Next(3);
        _faults = new RandomDiskFaults(_random.NextUInt64()) { FullShare = 1, Watcher = Count };
        _file = new HardStateFile(_disk, new NodeIdentity(_owner), IncarnationNumber);
    }

    public static void Run(DeterministicRandom random)
    {
        using var test = new VoteCopyProperty(random);
        for (int round = 0; round < 6; round++) test.CheckReading(test.GenerateFile());
        test.CheckWriting();
    }

    public void Dispose()
    {
        _file.Dispose();
        _disk.Dispose();
    }

    private static XunitException Broken(string what) => new($"the copy of a vote {what}");

    private static void Encode(Span<byte> half, long version, VoteCopy content)
    {
        half.Clear();
        "DENGDHST"u8.CopyTo(half);
        BitConverter.TryWriteBytes(half[8..], version);
        BitConverter.TryWriteBytes(half[16..], content.Vote.Term);
        BitConverter.TryWriteBytes(half[24..], content.Vote.VotedFor.Value);
        half[28] = content.Standing;
        BitConverter.TryWriteBytes(half[32..], content.Reach);
        BitConverter.TryWriteBytes(half[40..], content.Owner);
        BitConverter.TryWriteBytes(half[48..], content.IncarnationNumber);
        BitConverter.TryWriteBytes(half[56..], content.Committed);
        Seal(half, content.Committed > 0);
    }

    private static void Seal(Span<byte> half, bool recordsCommitted)
    {
        BitConverter.TryWriteBytes(half[52..], Crc32C.Compute(half[..52]));
        if (recordsCommitted) BitConverter.TryWriteBytes(half[64..], Crc32C.Compute(half[..64]));
    }

    private void Count(DiskOperation operation, DiskFaultKind fault)
    {
        if (operation.Kind == DiskOperationKind.Write) _cost.Writes++;
        if (operation.Kind == DiskOperationKind.Sync) _cost.Syncs++;
        _wasDeleteRejected |= operation.Kind == DiskOperationKind.Delete && fault != DiskFaultKind.None;
    }

    private VoteCopy GenerateContent() => new(
        new HardState(_random.Between(1, 50), new NodeId((uint)_random.Next(3))), (byte)_random.Between(1, 5), (1L << 32) + _random.Next(999),
        (ulong)_random.Next(3), (uint)_random.Between(1, 99), _random.Next(2) * _random.Between(1, 99));

    /// <returns>The content of each half, or null for a half that is missing or flawed.</returns>
    private Half?[] GenerateFile()
    {
        byte[] bytes = new byte[2 * SlotBytes];
        var halves = new Half?[4];
        int length = _random.Chance(0.85) ? 4 : (int)_random.Between(-1, 3);
        Half half = default;
        for (int i = 0; i < length; i++)
        {
            if (i % 2 == 0 || _random.Chance(0.3))
                half = new Half((2 * _random.Between(1, 3)) + (_random.Chance(0.75) ? i / 2 : 1 - (i / 2)), GenerateContent());
            if (half.Content.IncarnationNumber % 10 == 0) half = half with { Content = half.Content with { Reach = LostReach } };
            halves[i] = half with { Content = half.Content with { Committed = i % 2 * half.Content.Committed } };
            Span<byte> target = bytes.AsSpan(i * HalfBytes, HalfBytes);
            Encode(target, half.Version, halves[i]!.Value.Content);
            if (_random.Chance(0.7)) continue;
            long flaw = _random.Next(5);
            if (flaw == 0 && i % 2 == 0) Encode(target, half.Version, half.Content with { Committed = 1 });
            else if (flaw <= 1) target.Clear();
            else target[(int)_random.Next(flaw == 2 ? 8 : flaw == 3 ? 68 : HalfBytes)] ^= 4;
            if (flaw == 2) Seal(target, halves[i]!.Value.Content.Committed > 0);
            halves[i] = null;
        }

        foreach (string name in _disk.Shown()) _disk.Lose(name);
        if (length < 0) return halves;
        using IDiskFile file = _disk.Create(_random.Chance(0.8) ? VoteCopy.File : HardStateFile.TemporaryName);
        file.Write(0, bytes.AsSpan(0, length * HalfBytes));
        file.Sync();
        return halves;
    }

    private void CheckReading(Half?[] halves)
    {
        Half?[] places = [Newer(halves[0], halves[1]), Newer(halves[2], halves[3])];
        Half?[] readable = [.. places.Select((place, slot) => place?.Version % 2 == slot ? place : null)];
        bool isWhole = Array.TrueForAll(readable, place => place is not null);
        (long version, VoteCopy due) = Newer(readable[0], readable[1]) ?? default;
        isWhole |= due.Reach == LostReach;
        foreach (Half misplaced in isWhole ? [] : places.Except(readable).OfType<Half>())
        {
            if (misplaced.Content.Owner == (_owner == 0 ? due.Owner : _owner) && misplaced.Version > version)
                (version, due) = (misplaced.Version, due with { Vote = misplaced.Content.Vote, Reach = misplaced.Content.Reach });
        }

        if (!isWhole) due = due with { Standing = 0, Committed = 0 };
        HardState? certain = _file.Read();
        var found = new VoteCopy(_file.Newest, (byte)_file.Completeness, _file.Reach.Packed, _file.Owner.Value, _file.IncarnationNumber, _file.Committed);
        if (found != due || certain != (isWhole ? due.Vote : null) || _file.Exists != (_disk.UsedBytes == 2 * SlotBytes))
            throw Broken($"has the halves {string.Join(", ", halves)}, and is read as {found}, for certain {certain}");

        static Half? Newer(Half? first, Half? second) => second is null || first?.Version > second.Value.Version ? first : second;
    }

    private void CheckWriting()
    {
        // Uses a different file from the one that was read last. An earlier process may have failed to sync its name.
        GenerateFile();
        bool isNew = _disk.Shown().Count == 0;
        _disk.Faults = new FailingDirectory();
        if (_random.Chance(0.3)) Succeeds(_disk.SyncDirectory);
        _disk.Faults = _faults;
        VoteCopy due = GenerateContent() with { Owner = _owner, IncarnationNumber = IncarnationNumber };
        _faults.Chance = isNew ? 0.3 : 0;
        if (!Succeeds(() => _file.Open(due.Vote, (LogCompleteness)due.Standing, LogAddress.Unpack(due.Reach), due.Committed)))
        {
            if (_disk.OpenFiles > 0 || (_disk.Shown().Count > 0 && !_wasDeleteRejected)) throw Broken("finds no room to be made, and leaves a file");
            return;
        }

        _faults.Chance = 0;
        _disk.SyncDirectory();
        using (SimulatedDisk after = _disk.Copy())
        {
            after.PowerLoss(ref _random, PowerLossPolicy.LoseEverything);
            if (VoteCopy.Read(after) != due || _cost != (2, 2)) throw Broken($"is opened by {_cost} writes and syncs, and does not say {due} durably");
        }

        WriteAndRepair(due);
    }

    private void WriteAndRepair(VoteCopy due)
    {
        bool isUnsynced = false, isRejected = false;
        for (int step = 0; step < 16; step++)
        {
            long roll = _random.Next(8);
            (int Writes, int Syncs) price = (0, isUnsynced ? 1 : 0);
            bool isHarmed = roll == 7 && !isUnsynced && !isRejected;
            if (isHarmed) InjectFault(due);
            _cost = default;
            if (roll < 5)
            {
                VoteCopy next = GenerateChange(due, roll);
                price = (next == due && !isRejected ? 0 : 1, 0);
                bool isWritten = TryWrite(next, due);
                if (price.Writes > 0) (due, isUnsynced, isRejected) = isWritten ? (next, true, false) : (due, isUnsynced, true);
            }
            else if (roll == 5 && !isRejected)
            {
                _file.Sync();
                isUnsynced = false;
            }
            else
            {
                if (_file.Repair() != isHarmed) throw Broken(isHarmed ? "is damaged, and is not mended" : "is mended, and was not damaged");
                price = isRejected ? default : isHarmed ? (2, 2) : price;
                isUnsynced &= isRejected;
            }

            var kept = new VoteCopy(_file.Written, (byte)_file.Completeness, _file.Reach.Packed, _owner, IncarnationNumber, _file.Committed);
            if (kept != due || (!isRejected && VoteCopy.Read(_disk) != due)) throw Broken($"is to say {due}; it keeps {kept}, and says {VoteCopy.Read(_disk)}");
            if (_cost != price) throw Broken($"takes {_cost} writes and syncs for what takes {price}");
        }
    }

    private VoteCopy GenerateChange(VoteCopy due, long roll)
    {
        VoteCopy other = GenerateContent();
        return roll switch
        {
            0 => due with { Standing = other.Standing },
            1 => due with { Vote = other.Vote },
            2 => due with { Reach = other.Reach },
            3 => due with { Committed = other.Committed },
            _ => due,
        };
    }

    private bool TryWrite(VoteCopy next, VoteCopy due)
    {
        _faults.Chance = 0.15;
        bool isWritten = next.Standing != due.Standing
            ? Succeeds(() => _file.Write((LogCompleteness)next.Standing))
            : Succeeds(() => _file.Write(next.Vote, LogAddress.Unpack(next.Reach), next.Committed));
        _faults.Chance = 0;
        return isWritten;
    }

    /// <summary>Simulates a flaw in any half, a write that also landed in the other slot, or a lost write.</summary>
    private void InjectFault(VoteCopy due)
    {
        byte[] bytes = _disk.Peek(VoteCopy.File);
        int newest = BitConverter.ToInt64(bytes, 8) > BitConverter.ToInt64(bytes, SlotBytes + 8) ? 0 : SlotBytes;
        long roll = _random.Next(4), version = BitConverter.ToInt64(bytes, newest + 8);
        if (roll == 0) bytes.AsSpan(newest, SlotBytes).CopyTo(bytes.AsSpan(SlotBytes - newest));
        else if (roll > 1) bytes[_random.Next(bytes.Length)] ^= 16;
        for (int at = newest; roll == 1 && at < newest + SlotBytes; at += HalfBytes)
            Encode(bytes.AsSpan(at, HalfBytes), version - 2, due with { Committed = 0 });
        using IDiskFile file = _disk.Open(VoteCopy.File);
        file.Write(0, bytes);
        file.Sync();
    }

    private static bool Succeeds(Action action)
    {
        try
        {
            action();
            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }

    private readonly record struct Half(long Version, VoteCopy Content);

    private sealed class FailingDirectory : IDiskFaults
    {
        public DiskFault Before(in DiskOperation operation) => new(DiskFaultKind.IoError);
    }
}
