using System.Buffers.Binary;
using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal.Format;

namespace DEngine.Storage.Wal;

/// <summary>
/// A second copy of term and vote, in a file of its own: two places, written in turn. It says them where a damaged log cannot, for a vote that is forgotten is
/// given twice. With it the log's standing, its owner, how far the log is known to be durable, which a log that has lost its end cannot say of itself (D10),
/// and how far it is known to be committed (D11). One thread: the log's.
/// </summary>
/// <remarks>
/// Of the two places one at most is not synced at any time: what is written before the next sync goes to the same place again. A power loss therefore leaves
/// one place as it was synced. Each place says everything twice, so a write that ended anywhere within it leaves one of the two as it was, or as it was to be:
/// a place that cannot be read has been damaged.
/// </remarks>
/// <param name="disk">The directory.</param>
/// <param name="owner">The directory's identity, written with every copy; none: not known.</param>
/// <param name="life">The first <see cref="LifeToWrite"/>.</param>
internal sealed class HardStateFile(IDisk disk, NodeIdentity owner = default, uint life = 0) : IDisposable
{
    public const string Name = "hard-state";

    /// <summary>On the way to the name it has already, see <see cref="NameAgain"/>.</summary>
    public const string AgainName = "hard-state.again";

    /// <summary>Each in a sector of its own.</summary>
    public const int SlotBytes = 512;

    private const ulong Magic = 0x5453_4844_474E_4544; // "DENGDHST", little-endian
    private const int StandingOffset = 28;
    private const int ReachOffset = 32;
    private const int OwnerOffset = 40;
    private const int LifeOffset = 48;
    private const int ChecksumOffset = 52;
    private const int UsedBytes = ChecksumOffset + sizeof(uint);

    // In the second half only: a version that does not know the field reads the first one.
    private const int CommittedOffset = UsedBytes;
    private const int CommittedChecksumOffset = CommittedOffset + sizeof(long);
    private const int UsedBytesOfSecond = CommittedChecksumOffset + sizeof(uint);
    private const int HalfBytes = SlotBytes / 2;

    /// <summary>What is written next; zeros behind what is used.</summary>
    private readonly byte[] _place = new byte[SlotBytes];

    private IDiskFile? _file;
    private long _version;
    private bool _isDirty;
    private bool _isRefused;
    private LogAddress _durableReach;

    /// <summary>Stands for a reach that is unreadable or beyond the log, while an opening writes down what follows from that. No log gets there.</summary>
    public static LogAddress LostReach => new(int.MaxValue, 0);

    /// <summary>What the copy says of the log, or is to say with what is written next.</summary>
    public LogStanding Standing { get; private set; }

    /// <summary>Everything in the log before this address was durable when the copy was written; the default: not known.</summary>
    public LogAddress Reach { get; private set; }

    /// <summary>Every entry of the log up to this index was committed, and durable here, when the copy was written; 0: not known.</summary>
    public long Committed { get; private set; }

    /// <summary>Term and vote that were written last.</summary>
    public HardState Written { get; private set; }

    /// <summary>The newest term and vote that can be read, be there a newer one or not; the default where there is none.</summary>
    public HardState Newest { get; private set; }

    /// <summary>The directory that wrote it; none: not known.</summary>
    public NodeIdentity Owner { get; private set; }

    /// <summary>The life of the directory in which it was written, by its number; 0: not known.</summary>
    public uint Life { get; private set; }

    /// <summary>The life that is written with every copy from here on; 0: not known.</summary>
    public uint LifeToWrite { get; set; } = life;

    /// <summary>
    /// The file is there with both its places, readable or not. They are made before the log's first segment, so without them part of a directory is gone.
    /// </summary>
    public bool IsThere { get; private set; }

    /// <summary>Whether a file of this name is the copy, or is it between two renames.</summary>
    public static bool IsNameOf(string file) => file is Name or AgainName;

    /// <summary>
    /// What was last made durable, or newer; null when there is no copy, or part of it cannot be read and might have been the newer part.
    /// </summary>
    public HardState? Read()
    {
        (_version, Standing, Reach, Newest, Owner, Life, IsThere, Committed) = (0, LogStanding.Unknown, default, default, default, 0, false, 0);
        string name = disk.Exists(Name) ? Name : AgainName;
        if (!disk.Exists(name)) return null;
        using IDiskFile file = disk.Open(name);
        Span<byte> slots = stackalloc byte[2 * SlotBytes];
        slots.Clear();
        IsThere = file.Read(0, slots) == slots.Length;
        int readable = 0;
        for (int slot = 0; slot < 2; slot++)
        {
            bool isReadable = TryRead(slots, slot, out Copy found, out _);
            if (!isReadable) continue;
            readable++;
            if (found.Version <= _version) continue;
            _version = found.Version;
            (Newest, Standing, Reach, Owner, Life) = (found.HardState, found.Standing, found.Reach, found.Owner, found.Life);
            Committed = found.Committed;
        }

        // An opening that has ended between the two places knew term and vote, and nothing has been acted upon since.
        if (readable == 2 || Reach == LostReach) return Newest;

        // A write that has landed in the other place may be all that is left of a vote (E1).
        for (int slot = 0; slot < 2; slot++)
        {
            bool isOwn = !TryRead(slots, slot, out Copy misplaced, out _) && misplaced.Owner == (owner.IsNone ? Owner : owner);
            if (isOwn && misplaced.Version > _version) (_version, Newest, Reach) = (misplaced.Version, misplaced.HardState, misplaced.Reach);
        }

        // What cannot be read may have been newer: it may have said that the log lacks more. An opening writes its life into both places.
        (Standing, Committed) = (LogStanding.Unknown, 0);
        return null;
    }

    /// <summary>Whether it names another vote of the same term.</summary>
    public bool Contradicts(HardState log) => Newest.Term == log.Term && !Newest.VotedFor.IsNone && !log.VotedFor.IsNone && Newest != log;

    /// <summary>Makes the copy say what the log says, durably; the directory is the caller's to sync.</summary>
    /// <param name="hardState">Term and vote.</param>
    /// <param name="standing">The log's.</param>
    /// <param name="reach">How far the log is known to be durable, or was once.</param>
    /// <param name="committed">How far it is known to be committed; 0: not known.</param>
    public void Open(HardState hardState, LogStanding standing, LogAddress reach, long committed = 0)
    {
        Read();
        (Standing, Reach, Committed) = (standing, reach, committed);
        NameAgain();
        bool isNew = !disk.Exists(Name);
        _file = isNew ? disk.Create(Name) : disk.Open(Name);
        Written = hardState;
        try
        {
            // Write both slots even if they read as they should: an earlier process may have written them without a successful sync.
            WriteBoth(Reach);
        }
        catch (DiskFullException) when (isNew)
        {
            _file.Dispose();
            _file = null;
            disk.Delete(Name);
            throw;
        }
    }

    /// <summary>
    /// Gives the file the name it has: where an earlier process failed to sync the directory the name can be seen, and is not on the device (see
    /// <see cref="SegmentFiles.NameAgain"/>). Without it the log is refused.
    /// </summary>
    private void NameAgain()
    {
        if (disk.Exists(Name)) disk.Rename(Name, AgainName);
        if (disk.Exists(AgainName)) disk.Rename(AgainName, Name);
    }

    /// <summary>
    /// Says what is durable in the log: term and vote, how far it goes, and how much of that is committed. Not synced: for an end that goes missing it is
    /// needed long after the system has written it back. Costs one write of 512 bytes into memory.
    /// </summary>
    /// <exception cref="DiskFullException">It says what it said before, or cannot be read in the place that was not synced.</exception>
    public void Write(HardState hardState, LogAddress reach, long committed = 0)
    {
        // What has been refused may be there all the same, and would count as the newest: it is overwritten before anything is synced.
        if (reach == Reach && hardState == Written && committed == Committed && !_isRefused) return;
        (LogAddress Reach, long Committed) before = (Reach, Committed);
        (Reach, Committed) = (reach, committed);
        try
        {
            Put(hardState);
        }
        catch (DiskFullException)
        {
            (Reach, Committed) = before;
            throw;
        }
    }

    /// <summary>How many bytes of the open segment are durable beyond what a power loss leaves of <see cref="Reach"/>.</summary>
    public long BytesAhead(LogAddress reach) => reach.Packed - _durableReach.Packed;

    /// <summary>Says something else of the log; durable after <see cref="Sync"/>.</summary>
    public void Write(LogStanding standing)
    {
        if (standing == Standing && !_isRefused) return;
        LogStanding before = Standing;
        Standing = standing;
        try
        {
            Put(Written);
        }
        catch (DiskFullException)
        {
            Standing = before;
            throw;
        }
    }

    private void Put(HardState hardState)
    {
        // Never the place that was synced last while the other one is not: by two the place stays the same.
        long version = _version + (_isDirty ? 2 : 1);
        Span<byte> bytes = _place;
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, Magic);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[8..], version);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[16..], hardState.Term);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[24..], hardState.VotedFor.Value);
        bytes[StandingOffset] = (byte)Standing;
        BinaryPrimitives.WriteInt64LittleEndian(bytes[ReachOffset..], Reach.Packed);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[OwnerOffset..], owner.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[LifeOffset..], LifeToWrite);
        uint checksum = Crc32C.Compute(bytes[..ChecksumOffset]);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[ChecksumOffset..], checksum);
        Span<byte> second = bytes[HalfBytes..];
        bytes[..UsedBytes].CopyTo(second);
        second[UsedBytes..UsedBytesOfSecond].Clear();
        if (Committed > 0)
        {
            BinaryPrimitives.WriteInt64LittleEndian(second[CommittedOffset..], Committed);
            uint whole = Crc32C.Compute(second[ChecksumOffset..CommittedChecksumOffset], checksum);
            BinaryPrimitives.WriteUInt32LittleEndian(second[CommittedChecksumOffset..], whole);
        }

        _isRefused = true;
        _file!.Write((version & 1) * SlotBytes, bytes);

        // A write that a full disk refuses may tear its slot. The next write then goes to the same slot, so that the other one stays whole.
        _version = version;
        _isRefused = false;
        _isDirty = true;
        Written = hardState;
    }

    /// <summary>Both places say the same, durably: what one of them said of a log that went further is no longer true.</summary>
    public void WriteBoth(LogAddress reach)
    {
        Reach = reach;
        for (int place = 0; place < 2; place++)
        {
            Put(Written);
            SyncFile();
        }
    }

    public void Sync()
    {
        try
        {
            SyncFile();
        }
        catch (DiskFullException error)
        {
            throw new IOException("The term and vote could not be flushed to disk (fsync): the disk is full.", error);
        }
    }

    private void SyncFile()
    {
        if (!_isDirty) return;
        _file!.Sync();
        _isDirty = false;
        _durableReach = Reach;
    }

    /// <summary>
    /// Reads the copy again and, when any of it is not what was written, writes both places anew, one after the other: it was worthless before. Only what is
    /// durable is looked at.
    /// </summary>
    /// <returns>It was damaged and is put right, durably.</returns>
    public bool Mend()
    {
        // What a full disk has refused is written again with the batch that it belongs to.
        if (_isRefused) return false;
        Sync();
        if (IsAsWritten()) return false;
        WriteBoth(Reach);
        return true;
    }

    public void Dispose() => _file?.Dispose();

    private bool IsAsWritten()
    {
        Span<byte> slots = stackalloc byte[2 * SlotBytes];
        slots.Clear();
        try
        {
            _file!.Read(0, slots);
        }
        catch (IOException)
        {
            // A read that the system refuses shows no damage. The next pass tries again.
            return true;
        }

        int newest = (int)(_version & 1);
        var expected = new Copy(_version, Written, Standing, Reach, owner, LifeToWrite, Committed);
        return TryRead(slots, newest, out Copy found, out bool isWhole) && isWhole && found == expected
            && TryRead(slots, 1 - newest, out _, out isWhole) && isWhole;
    }

    /// <summary>
    /// Reads a place: the newer of its halves that prove themselves. Its version says which place it was written to, so a misdirected write makes it
    /// unreadable. Then <paramref name="copy"/> is what has landed there; it is the default where neither half proves itself.
    /// </summary>
    private static bool TryRead(ReadOnlySpan<byte> slots, int slot, out Copy copy, out bool isWhole)
    {
        ReadOnlySpan<byte> place = slots.Slice(slot * SlotBytes, SlotBytes);
        bool isFirst = TryReadHalf(place[..HalfBytes], mayTellCommitted: false, out copy);
        bool isSecond = TryReadHalf(place[HalfBytes..], mayTellCommitted: true, out Copy second);
        if (isSecond && (!isFirst || second.Version >= copy.Version)) copy = second;
        if (!isFirst && !isSecond) copy = default;
        isWhole = isFirst && isSecond;
        return (isFirst || isSecond) && (copy.Version & 1) == slot;
    }

    private static bool TryReadHalf(ReadOnlySpan<byte> bytes, bool mayTellCommitted, out Copy copy)
    {
        // An earlier version has written zeros there.
        bool tellsCommitted = mayTellCommitted && bytes[UsedBytes..UsedBytesOfSecond].ContainsAnyExcept((byte)0);
        copy = new Copy(
            BinaryPrimitives.ReadInt64LittleEndian(bytes[8..]),
            new HardState(BinaryPrimitives.ReadInt64LittleEndian(bytes[16..]), new NodeId(BinaryPrimitives.ReadUInt32LittleEndian(bytes[24..]))),
            (LogStanding)bytes[StandingOffset],
            LogAddress.Unpack(BinaryPrimitives.ReadInt64LittleEndian(bytes[ReachOffset..])),
            new NodeIdentity(BinaryPrimitives.ReadUInt64LittleEndian(bytes[OwnerOffset..])),
            BinaryPrimitives.ReadUInt32LittleEndian(bytes[LifeOffset..]),
            tellsCommitted ? BinaryPrimitives.ReadInt64LittleEndian(bytes[CommittedOffset..]) : 0);
        if (tellsCommitted && BinaryPrimitives.ReadUInt32LittleEndian(bytes[CommittedChecksumOffset..]) != Crc32C.Compute(bytes[..CommittedChecksumOffset]))
            return false;
        return BinaryPrimitives.ReadUInt64LittleEndian(bytes) == Magic
            && BinaryPrimitives.ReadUInt32LittleEndian(bytes[ChecksumOffset..]) == Crc32C.Compute(bytes[..ChecksumOffset])
            && !bytes[(tellsCommitted ? UsedBytesOfSecond : UsedBytes)..].ContainsAnyExcept((byte)0);
    }

    private readonly record struct Copy(
        long Version, HardState HardState, LogStanding Standing, LogAddress Reach, NodeIdentity Owner, uint Life, long Committed);
}
