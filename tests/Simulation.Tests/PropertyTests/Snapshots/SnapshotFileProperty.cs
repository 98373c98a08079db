using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Snapshots;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Tests.PropertyTests.Snapshots;

/// <summary>
/// Generates a file with long and short chunks, as a faulty or a later release may have written it, and flips bits in it, truncates it or
/// extends it. Startup must repair it, reject it or report it as corrupted, as docs/operating/recovery.md describes. The scrub must detect
/// any flaw, and the verifier must agree with <see cref="VerifierModel"/>.
/// </summary>
internal sealed class SnapshotFileProperty
{
    private const int Files = 6;
    private const int ShortChunkBytesMax = 4096;

    private readonly LogPosition _last = new(3, 17);
    private readonly List<byte[]> _pieces = [];

    /// <summary>One part for the header, and one for each chunk.</summary>
    private readonly List<Part> _parts = [new()];
    private readonly PieceMachine _machine;
    private readonly SnapshotImage _image;
    private readonly Flaw _flaw;
    private DeterministicRandom _random;

    private SnapshotFileProperty(DeterministicRandom random)
    {
        _machine = new PieceMachine(hasDigest: random.Chance(0.7));
        _flaw = random.Chance(0.55) ? Flaw.None : (Flaw)random.Between((int)Flaw.OtherVersion, (int)Flaw.LongEnd);
        LogPosition reported = _flaw == Flaw.OtherPosition ? random.OneOf(new LogPosition(2, 17), new LogPosition(3, 18), LogPosition.Origin) : _last;
        int level = FeatureLevel.Newest.Value + (_flaw == Flaw.NewerLevel ? 1 : 0);
        _image = new SnapshotImage(reported, level, _flaw == Flaw.OtherVersion ? random.OneOf(3, 4) : 2, _flaw == Flaw.OtherMark ? '2' : '1');
        _parts[0].IsRejected = _flaw is Flaw.OtherVersion or Flaw.NewerLevel;
        _parts[0].IsMalformed = _flaw == Flaw.OtherMark;
        _random = random;
    }

    private enum Flaw
    {
        None,
        OtherVersion,
        NewerLevel,
        OtherMark,
        OtherPosition,
        UnknownSection,
        UnknownMembers,
        WrongState,
        WrongSessions,
        OtherDigestSize,
        WrongCount,
        LongEnd,
    }

    private enum LoadOutcome
    {
        Loaded,
        Damaged,
        OfOtherVersion,
    }

    public static void Run(DeterministicRandom random)
    {
        for (int i = 0; i < Files; i++)
        {
            var test = new SnapshotFileProperty(new DeterministicRandom(random.NextUInt64()));
            test.Write();
            byte[] bytes = test.Corrupt();
            VerifierModel.Check(bytes, ref test._random);
            test.Check(bytes);
        }
    }

    private void Add(byte section, byte[] payload, bool isRejected = false, bool isProved = false)
    {
        _image.Add(section, payload);
        _parts.Add(new Part { IsRejected = isRejected, IsProvedByDigest = isProved, IsDigest = section == SnapshotImage.Digest });
    }

    private byte[] Payload() =>
        _random.Filled(_random.Chance(0.7) ? _random.Between(8, 60) : ShortChunkBytesMax - SnapshotImage.ChunkHeaderBytes + _random.OneOf(0, 1, 200));

    private void Write()
    {
        if (_flaw == Flaw.UnknownMembers) Add(5, _random.Filled(_random.Next(4)), isRejected: true);
        if (_flaw != Flaw.WrongState && _random.Chance(0.2)) Add(SnapshotImage.Omitted, Payload());
        for (long count = _random.Next(4); count > 0; count--)
        {
            byte[] piece = Payload();
            bool isOfApplication = _random.Chance(0.25);
            if (isOfApplication) ((ReadOnlySpan<byte>)[0xFF, 0xFF, 0xFF, 0xFF, 1, (byte)'a']).CopyTo(piece);
            _pieces.Add(piece);
            Add(SnapshotImage.State, piece, isProved: !isOfApplication);
        }

        if (_flaw == Flaw.UnknownSection) Add(_random.OneOf<byte>(0, 7), [], isRejected: true);
        byte[] digest = SnapshotImage.DigestChunk(_machine.DigestOf([.. _pieces]) + (_flaw == Flaw.WrongState ? 1UL : 0));
        if (_flaw == Flaw.WrongSessions) digest[16] = 1;
        if (_flaw == Flaw.OtherDigestSize) Array.Resize(ref digest, _random.OneOf(24, 31, 33, 48));
        Add(SnapshotImage.Digest, digest, isRejected: _flaw is Flaw.WrongState or Flaw.WrongSessions or Flaw.OtherDigestSize);
        byte[] end = BitConverter.GetBytes(_image.Ends.Count - 1L + (_flaw == Flaw.WrongCount ? _random.OneOf(-1, 1) : 0));
        Add(SnapshotImage.End, _flaw == Flaw.LongEnd ? [.. end, 0] : end);
        _parts[^1].IsMalformed = _flaw is Flaw.WrongCount or Flaw.LongEnd;
    }

    /// <summary>Corrupts the file. Two flips in one chunk are never mistaken for one, provided that they leave its length intact.</summary>
    private byte[] Corrupt()
    {
        byte[] bytes = _image.ToArray();
        double chance = _random.OneOf(0, 0.15, 0.4);
        for (int i = 0; i < _parts.Count; i++)
        {
            int start = i == 0 ? 0 : _image.Ends[i - 1];
            int length = _image.Ends[i] - start;
            _parts[i].IsLong = length > ShortChunkBytesMax;
            if (!_random.Chance(_parts[i].IsLong ? 2 * chance : chance)) continue;
            _parts[i].Flips = _random.Chance(0.1) ? 2 : 1;
            long bit = _parts[i].Flips == 2
                ? _random.Between(32, (8 * length) - 2)
                : _random.OneOf(0, 64, 96, _random.Next(96), _random.Next(8 * length)) % (8 * length);

            // A wrong length that fits into the file has a small chance of looking like another flipped bit (docs/internals/repair.md),
            // which no model can predict.
            if (i > 0 && bit < 16) bit += 16;
            for (long at = bit; at < bit + _parts[i].Flips; at++) bytes[start + (at / 8)] ^= (byte)(1 << (int)(at % 8));
        }

        if (_random.Chance(0.1)) return bytes[..(int)_random.OneOf(_random.Next(40), _random.Next(bytes.Length), _image.Ends[^2])];
        return _random.Chance(0.1) ? [.. bytes, .. _random.Filled(_random.Between(1, 30))] : bytes;
    }

    private LoadOutcome ExpectedOutcome(int length)
    {
        bool needsProof = false;
        for (int i = 0; i < _parts.Count; i++)
        {
            Part part = _parts[i];
            bool isGuessed = part.Flips == 1 && part.IsLong;
            if (_image.Ends[i] > length || part.Flips > 1 || part.IsMalformed || (isGuessed && !part.IsProvedByDigest)) return LoadOutcome.Damaged;
            needsProof |= isGuessed;
            if (part.IsRejected) return needsProof ? LoadOutcome.Damaged : LoadOutcome.OfOtherVersion;
            if (part.IsDigest && needsProof && _machine.DigestOf() == 0) return LoadOutcome.Damaged;
        }

        return _flaw == Flaw.OtherPosition ? LoadOutcome.Damaged : LoadOutcome.Loaded;
    }

    private void Check(byte[] bytes)
    {
        string name = SnapshotImage.NameOf(_last, ".snap");
        var syncs = new SyncCounter();
        using var disk = new SimulatedDisk(syncs);
        using (IDiskFile file = disk.Create(name)) file.Write(0, bytes);
        using var files = new SnapshotFiles(disk);
        SnapshotId found = files.Open();
        int flips = _parts.Sum(part => part.Flips);
        if (!_parts[0].IsRejected)
        {
            ScrubStep step = files.Scrub(int.MaxValue);
            bool isFlawed = flips > 0 || bytes.Length != _image.Id.Bytes || _flaw == Flaw.OtherPosition || _parts.Exists(part => part.IsMalformed);
            SnapshotAssert.Same(step.Damage.Length > 0, isFlawed, "whether the scrub finds a flaw");
        }

        LoadOutcome result = Load(files, found);
        SnapshotAssert.Same(result, ExpectedOutcome(bytes.Length), "what a start makes of a snapshot");
        int repairs = result == LoadOutcome.Loaded ? flips : 0;
        SnapshotAssert.Same((files.Repairs, syncs.Count), (repairs, Math.Min(repairs, 1)), "the number of repairs and of syncs");
        SnapshotAssert.Holds(disk.Peek(name).AsSpan().StartsWith(result == LoadOutcome.Loaded ? _image.ToArray() : bytes), "a file is repaired or left alone");
    }

    private LoadOutcome Load(SnapshotFiles files, SnapshotId found)
    {
        using SnapshotRestore restore = _machine.BeginSnapshot();
        try
        {
            SnapshotAssert.Same((files.Load(found, restore).Checksum, restore.StateDigest),
                (_image.Id.Checksum, _machine.DigestOf([.. _pieces])), "what is loaded");
            return LoadOutcome.Loaded;
        }
        catch (StorageDamagedException)
        {
            return LoadOutcome.Damaged;
        }
        catch (InvalidDataException)
        {
            return LoadOutcome.OfOtherVersion;
        }
    }

    private sealed class Part
    {
        public int Flips { get; set; }

        public bool IsLong { get; set; }

        public bool IsDigest { get; init; }

        /// <summary>Whether the digest of the state shows if a repair of this part is correct.</summary>
        public bool IsProvedByDigest { get; init; }

        /// <summary>Whether only a different binary can have written this part.</summary>
        public bool IsRejected { get; set; }

        /// <summary>Whether no binary can have written this part.</summary>
        public bool IsMalformed { get; set; }
    }

    private sealed class SyncCounter : IDiskFaults
    {
        public int Count { get; private set; }

        public DiskFault Before(in DiskOperation operation)
        {
            if (operation.Kind == DiskOperationKind.Sync) Count++;
            return DiskFault.None;
        }
    }
}
