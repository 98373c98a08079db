using System.Numerics;
using DEngine.Protocol.Primitives;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Oracle;

/// <summary>
/// Describes what was written to a data directory, and how it has been corrupted since. The simulated disk knows every flipped bit, so this class undoes the
/// flips and parses the files according to docs/internals/wal-format.md and docs/internals/snapshot-format.md. It does not rely on the storage code that it is
/// used to check.
/// </summary>
internal sealed class DiskTruth
{
    private const int SectorBytes = 512, RecordHeaderBytes = 48, SnapshotHeaderBytes = 36, ChunkHeaderBytes = 12, EndSection = 3, ShortChunkBytes = 4096;
    private const int CopyCheckedBytes = 52;

    private readonly List<(WrittenFile File, long Address)> _segments = [];

    private readonly int _repairBytesMax;
    private readonly NamedPages _pages;

    public DiskTruth(SimulatedDisk disk, int repairBytesMax)
    {
        _repairBytesMax = repairBytesMax;
        Copy = VoteCopy.Read(disk);
        _pages = new NamedPages(disk);
        foreach (string name in disk.Shown())
        {
            switch (name.Split('-', '.'))
            {
                case ["wal", var number, "log" or "again"]:
                    var segment = new WrittenFile(disk, name);
                    ReadSegment(segment, Convert.ToInt64(number, 16) << 32);
                    EndsPossiblyTorn = IsPossiblyTorn(segment, name);
                    EndsInRecycled = segment.Bytes.Length >= SectorBytes && (segment.U32(56) & 1) != 0;
                    BytesAfterEnd = Log is [.., var last] ? Math.Max(0, segment.UsedBytes - last.Offset - last.Length) : 0;
                    break;
                case ["snapshot", var index, var term, "snap"]:
                    ReadSnapshot(new WrittenFile(disk, name), new LogPosition(Convert.ToInt64(term, 16), Convert.ToInt64(index, 16)));
                    break;
                case ["hard", "state"] or ["hard", "state", "again"]:
                    ReadCopies(new WrittenFile(disk, name));
                    break;
                case ["identity"] or ["identity", "again"]:
                    IsIdentityLost = disk.FlipsOf(name).Where(flip => flip.Value != 0).DistinctBy(flip => flip.Key / SectorBytes).Count() == 2;
                    break;
                default:
                    break;
            }
        }
    }

    /// <summary>Headers and records, in the order in which they were written.</summary>
    public List<DiskRegion> Log { get; } = [];

    /// <summary>The copies of term and vote.</summary>
    public List<DiskRegion> Copies { get; } = [];

    /// <summary>The regions of each snapshot, oldest snapshot first. A truncated snapshot has no end region.</summary>
    public List<List<DiskRegion>> Snapshots { get; } = [];

    /// <summary>
    /// The address before which, according to some intact record, everything had been synced. Corruption before it cannot be mistaken for a torn write.
    /// </summary>
    public long KnownSyncedBefore { get; private set; }

    /// <summary>
    /// Whether the log ends in a recycled segment, with a multi-sector record that is one bit away from valid and that no later record shows to be synced. A
    /// torn write leaves old bytes in such a segment, so no reader can distinguish it from corruption.
    /// </summary>
    public bool EndsPossiblyTorn { get; private set; }

    /// <summary>The number of bytes from the end of the last complete record through the last nonzero byte of the segment.</summary>
    public int BytesAfterEnd { get; }

    /// <summary>Whether both copies in the <c>identity</c> file are corrupted.</summary>
    public bool IsIdentityLost { get; }

    /// <summary>Whether the last segment is recycled.</summary>
    public bool EndsInRecycled { get; }

    /// <summary>The copy of the term and vote, or null if it is missing, corrupted or torn.</summary>
    public VoteCopy? Copy { get; }

    /// <summary>
    /// Whether the record of how far the log is durable may be lost. The vote copy, a file next to the log, stores that record in both halves of a sector.
    /// This is true if one half is corrupted, and the other is also corrupted or was torn by a failed write. That sector may have recorded that the log
    /// extended further.
    /// </summary>
    public bool IsReachLost { get; private set; }

    public IEnumerable<DiskRegion> Regions => Log.Concat(Copies).Concat(Snapshots.SelectMany(places => places));

    /// <summary>
    /// The regions in segments that the log has dropped. A dropped segment's file remains until the next startup if the directory had no space for a file name.
    /// </summary>
    public IEnumerable<DiskRegion> Dropped
    {
        get
        {
            long firstNeeded = Log.FindLast(place => place.Role == RegionRole.Drop)?.Position.Term ?? 0;
            return Log.TakeWhile(place => place.Address >> 32 < firstNeeded);
        }
    }

    /// <summary>The last position of the newest snapshot that a startup must be able to read, or the default position if there is no such snapshot.</summary>
    public LogPosition ReadableSnapshot => Snapshots.FindLast(IsReadable)?[0].Position ?? default;

    /// <summary>
    /// Whether the log is corrupted beyond repair. That includes bytes after the log's end while the vote copy is corrupted: the copy records how far the log
    /// was durable, and without it a torn end is indistinguishable from a corrupted one.
    /// </summary>
    public bool IsLogCorrupted => Log.Exists(IsBeyondRepair) || (BytesAfterEnd > 0 && IsCopyCorrupted);

    public bool IsIncarnationRecordCorrupted => Log.Exists(place => place.Role == RegionRole.Life && IsBeyondRepair(place));

    /// <summary>
    /// Whether a state can be built from the directory: either a snapshot is readable, or the log has never been based on a snapshot and its first entry is
    /// readable.
    /// </summary>
    public bool HasBeginning => ReadableSnapshot.Index > 0
        || (Log.FindLast(ChangesBeginning) is { Role: RegionRole.Entry } first && !IsBeyondRepair(first));

    public bool IsSnapshotCorrupted => Snapshots.Count > 0 && !IsReadable(Snapshots[^1]);

    public bool IsCopyCorrupted => Copies.Exists(IsBeyondRepair);

    /// <summary>
    /// Returns whether the region's corruption exceeds what the storage guarantees to repair, which is one flipped bit in a header, a short record or a short
    /// chunk.
    /// </summary>
    public bool IsBeyondRepair(DiskRegion place) => place.WrongBits > place.Role switch
    {
        RegionRole.Header => 1,
        RegionRole.Copy => 0,
        > RegionRole.Copy => place.Length <= ShortChunkBytes ? 1 : 0,
        _ => place.Length <= _repairBytesMax && !place.FollowsLoss ? 1 : 0,
    };

    /// <summary>Returns whether the region is a possibly torn record that makes <see cref="EndsPossiblyTorn"/> true.</summary>
    public bool IsPossiblyTorn(DiskRegion place) => EndsPossiblyTorn && MayBeTorn(place);

    /// <summary>
    /// Returns whether any segment contains a record of the entry with a valid checksum. Such a record may be missing from <see cref="Log"/>, which ends at a
    /// region that is invalid without having any flipped bit. That happens, for example, if a startup was interrupted while it marked the region as lost.
    /// </summary>
    public bool HasRecordOf(LogPosition entry)
    {
        foreach ((WrittenFile file, long address) in _segments)
        {
            for (int at = SectorBytes; at + RecordHeaderBytes <= file.Bytes.Length; at += sizeof(long))
            {
                if (IsRecordOf(entry, file, address, at)) return true;
            }
        }

        return false;
    }

    public override string ToString() => string.Join("; ", Regions.Where(place => place.WrongBits > 0).Select(place => $"{place}")
        .Concat(IsIdentityLost ? ["both copies of identity"] : []).DefaultIfEmpty("nothing"));

    private void ReadCopies(WrittenFile file)
    {
        for (int at = 0; at + SectorBytes <= file.Bytes.Length; at += SectorBytes)
        {
            Copies.Add(file.RegionAt(at, SectorBytes, RegionRole.Copy, default));
            int second = at + (SectorBytes / 2);
            IsReachLost |= (IsHalfHit(at) && (IsHalfHit(second) || IsHalfTorn(second))) || (IsHalfTorn(at) && IsHalfHit(second));
        }

        bool IsHalfHit(int at) => file.RegionAt(at, SectorBytes / 2, RegionRole.Copy, default).WrongBits > 0;
        bool IsHalfTorn(int at) => file.U32(at + CopyCheckedBytes) != Crc32C.Compute(file.Bytes.AsSpan(at, CopyCheckedBytes));
    }

    private bool IsReadable(List<DiskRegion> snapshot) =>
        snapshot[^1].Role == RegionRole.SnapshotEnd && !snapshot.Exists(IsBeyondRepair) && _pages.AreReadable(snapshot[0].File);

    private static bool ChangesBeginning(DiskRegion place) =>
        place.Role is RegionRole.Drop or RegionRole.Restart || ((place.HoldsEntry || place.Role == RegionRole.Cut) && place.Position.Index <= 1);

    private static bool IsRecordOf(LogPosition entry, WrittenFile file, long address, int at) =>
        file.I64(at + 16) == entry.Index && file.I64(at + 24) == entry.Term && LengthOf(file.Bytes.AsSpan(at)) is var length && at + length <= file.Bytes.Length
        && file.RegionAt(at, 0, (RegionRole)file.Bytes[at + 12], entry).HoldsEntry && HasChecksum(file.Bytes.AsSpan(at, (int)length), address + at);

    private static long LengthOf(ReadOnlySpan<byte> record) => (RecordHeaderBytes + 7L + BitConverter.ToUInt32(record[8..])) & ~7;

    private static bool HasChecksum(ReadOnlySpan<byte> record, long address) =>
        BitConverter.ToUInt32(record) == Crc32C.Compute(record[4..], Crc32C.Compute(BitConverter.GetBytes(address)));

    private static bool CrossesSectors(int offset, long length) => (offset % SectorBytes) + length > SectorBytes;

    private bool MayBeTorn(DiskRegion place) =>
        place.File == Log[^1].File && place.WrongBits == 1 && place.Address >= KnownSyncedBefore && CrossesSectors(place.Offset, place.Length);

    private bool IsPossiblyTorn(WrittenFile file, string name)
    {
        if (Log is not [.., var last] || last.File != name || (file.U32(56) & 1) == 0) return false;
        if (Log.Exists(MayBeTorn)) return true;

        // Try flipping each bit of the bytes after the last complete record. Checking the record marker first rules out most non-records.
        (int at, long address) = (last.Offset + last.Length, last.Address + last.Length);
        if (at + RecordHeaderBytes > file.Bytes.Length) return false;
        if (BitOperations.PopCount((file.U32(at + 12) >> 16) ^ 0x57A1 ^ (ushort)(address >> 32)) > 1) return false;
        byte[] rest = file.Bytes[at..Math.Min(file.Bytes.Length, at + Math.Max(RecordHeaderBytes, _repairBytesMax))];
        for (long bit = 8 * Math.Clamp(LengthOf(rest), RecordHeaderBytes, rest.Length); --bit >= 0;)
        {
            rest[bit / 8] ^= (byte)(1 << (int)(bit % 8));
            long length = LengthOf(rest);
            if (length <= rest.Length && CrossesSectors(at, length) && HasChecksum(rest.AsSpan(0, (int)length), address)) return true;
            rest[bit / 8] ^= (byte)(1 << (int)(bit % 8));
        }

        return false;
    }

    private void ReadSegment(WrittenFile file, long address)
    {
        // The log begins after the last gap in the numbering.
        if (_segments is [.., var previous] && address - previous.Address > 1L << 32) Log.Clear();
        _segments.Add((file, address));
        if (file.Bytes.Length < SectorBytes) return;

        // A segment header records where the previous segment ends.
        if (file.I64(48) is > 0 and var end) Log.RemoveAll(place => place.Address >= address - (1L << 32) + end);
        Log.Add(file.RegionAt(0, SectorBytes, RegionRole.Header, default) with { Address = address });

        // A rebuilt header may not have the checksum that the first record is chained to, if that record has yet to be marked as lost.
        bool isGuess = (file.U32(56) & 2) != 0 && file.Bytes.Length >= SectorBytes + RecordHeaderBytes;
        uint chain = file.U32(isGuess ? SectorBytes + 4 : 44);
        for (int at = SectorBytes; at + RecordHeaderBytes <= file.Bytes.Length; at += Log[^1].Length)
        {
            long length = LengthOf(file.Bytes.AsSpan(at));
            if (at + length > file.Bytes.Length || file.U32(at + 4) != chain) return;
            if (!HasChecksum(file.Bytes.AsSpan(at, (int)length), address + at)) return;
            var role = (RegionRole)file.Bytes[at + 12];
            DiskRegion record = file.RegionAt(at, (int)length, role, new LogPosition(file.I64(at + 24), file.I64(at + 16)));
            Log.Add(record with { Address = address + at, FollowsLoss = IsBeyondRepair(Log[^1]) });
            if (record.WrongBits == 0) KnownSyncedBefore = Math.Max(KnownSyncedBefore, file.I64(at + 32));
            chain = file.U32(role == RegionRole.Lost ? at + 24 : at);
        }
    }

    private void ReadSnapshot(WrittenFile file, LogPosition last)
    {
        List<DiskRegion> places = [file.RegionAt(0, Math.Min(SnapshotHeaderBytes, file.Bytes.Length), RegionRole.SnapshotHeader, last)];
        Snapshots.Add(places);
        for (int at = SnapshotHeaderBytes; at + ChunkHeaderBytes <= file.Bytes.Length && places[^1].Role != RegionRole.SnapshotEnd; at += places[^1].Length)
        {
            long length = (long)ChunkHeaderBytes + file.U32(at);
            if (at + length > file.Bytes.Length) return;
            places.Add(file.RegionAt(at, (int)length, file.U32(at + 4) == EndSection ? RegionRole.SnapshotEnd : RegionRole.SnapshotChunk, last));
        }
    }

    /// <summary>A file's contents as they would be without corruption.</summary>
    private sealed class WrittenFile
    {
        private readonly string _name;
        private readonly byte[] _shown;

        public WrittenFile(SimulatedDisk disk, string name)
        {
            (_name, _shown) = (name, disk.Peek(name));
            Bytes = [.. _shown];
            foreach ((long at, byte bits) in disk.FlipsOf(name).Where(flip => flip.Key < Bytes.Length)) Bytes[at] ^= bits;
        }

        public byte[] Bytes { get; }

        public int UsedBytes => _shown.AsSpan().LastIndexOfAnyExcept((byte)0) + 1;

        public uint U32(int at) => BitConverter.ToUInt32(Bytes, at);

        public long I64(int at) => BitConverter.ToInt64(Bytes, at);

        public DiskRegion RegionAt(int offset, int length, RegionRole role, LogPosition position)
        {
            int wrong = 0;
            for (int at = offset + Bytes.AsSpan(offset, length).CommonPrefixLength(_shown.AsSpan(offset, length)); at < offset + length; at++)
                wrong += BitOperations.PopCount((uint)(Bytes[at] ^ _shown[at]));
            return new DiskRegion(_name, offset, length, role, position, wrong);
        }
    }
}
