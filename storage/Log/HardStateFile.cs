using System.Buffers.Binary;
using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal.Format;

namespace DEngine.Storage.Wal;

/// <summary>
/// A second copy of the term and vote, in a separate file with two slots that are written alternately. It provides them when a corrupted log cannot, because a
/// node that forgets its vote may vote twice. It also records the log's status, its owner, how far the log is known to be durable, which a log that has lost
/// its end cannot show by itself (D10), and how far it is known to be committed (D11). Use it only on the log's thread.
/// </summary>
/// <remarks>
/// At most one of the two slots is unsynced at any time, because all writes before the next sync go to the same slot. A power loss therefore leaves one slot as
/// it was synced. Each slot contains everything twice, so a write that is interrupted anywhere leaves one half with either the old or the new contents. A slot
/// that cannot be read is therefore corrupted.
/// </remarks>
/// <param name="disk">The directory.</param>
/// <param name="owner">The directory's identity, which is written with every copy, or none if it is unknown.</param>
/// <param name="incarnationNumber">The initial value of <see cref="IncarnationToWrite"/>.</param>
internal sealed class HardStateFile(IDisk disk, NodeIdentity owner = default, uint incarnationNumber = 0) : IDisposable
{
    public const string Name = "hard-state";

    /// <summary>The temporary name that the file has during <see cref="RenameAndRestore"/>.</summary>
    public const string TemporaryName = "hard-state.again";

    /// <summary>The size of a slot. Each slot has a sector of its own.</summary>
    public const int SlotBytes = 512;

    private const ulong Magic = 0x5453_4844_474E_4544; // "DENGDHST", little-endian
    private const int CompletenessOffset = 28;
    private const int ReachOffset = 32;
    private const int OwnerOffset = 40;
    private const int IncarnationOffset = 48;
    private const int ChecksumOffset = 52;
    private const int UsedBytes = ChecksumOffset + sizeof(uint);

    // These fields are only in the second half, so that a version that does not know them reads the first half.
    private const int CommittedOffset = UsedBytes;
    private const int CommittedChecksumOffset = CommittedOffset + sizeof(long);
    private const int UsedBytesOfSecond = CommittedChecksumOffset + sizeof(uint);
    private const int HalfBytes = SlotBytes / 2;

    /// <summary>The buffer for the next write. Its unused bytes are zeros.</summary>
    private readonly byte[] _writeBuffer = new byte[SlotBytes];

    private IDiskFile? _file;
    private long _version;
    private bool _isDirty;
    private bool _isRejected;
    private LogAddress _durableReach;

    /// <summary>
    /// A placeholder for the log's durable end (its reach). Startup writes it when the recorded end is unreadable or lies beyond the actual end of the log.
    /// No log ever gets to this address, so if that startup is interrupted, the next one also concludes that the end is lost.
    /// </summary>
    public static LogAddress LostReach => new(int.MaxValue, 0);

    /// <summary>The log's status as the copy records it, or as the next write will record it.</summary>
    public LogCompleteness Completeness { get; private set; }

    /// <summary>Everything in the log before this address was durable when the copy was written. The default value means that this is unknown.</summary>
    public LogAddress Reach { get; private set; }

    /// <summary>
    /// Every entry of the log up to this index was committed, and durable on this node, when the copy was written. Zero means that this is unknown.
    /// </summary>
    public long Committed { get; private set; }

    /// <summary>Term and vote that were written last.</summary>
    public HardState Written { get; private set; }

    /// <summary>The newest term and vote that can be read, even if newer ones may be unreadable, or the default if there are none.</summary>
    public HardState Newest { get; private set; }

    /// <summary>The directory that wrote the copy, or none if it is unknown.</summary>
    public NodeIdentity Owner { get; private set; }

    /// <summary>The number of the directory's incarnation in which the copy was written, or 0 if it is unknown.</summary>
    public uint IncarnationNumber { get; private set; }

    /// <summary>The incarnation number that is written with every copy from now on, or 0 if it is unknown.</summary>
    public uint IncarnationToWrite { get; set; } = incarnationNumber;

    /// <summary>
    /// Whether the file exists with both of its slots, readable or not. They are created before the log's first segment, so if they are missing, a part of the
    /// directory is gone.
    /// </summary>
    public bool Exists { get; private set; }

    /// <summary>Whether a file with this name is the copy, under either its normal or its temporary name.</summary>
    public static bool IsNameOf(string file) => file is Name or TemporaryName;

    /// <summary>
    /// Returns the term and vote that were last made durable, or newer ones. Returns null if there is no copy, or if a part of it cannot be read and might have
    /// been the newer part.
    /// </summary>
    public HardState? Read()
    {
        (_version, Completeness, Reach, Newest, Owner, IncarnationNumber, Exists, Committed) =
            (0, LogCompleteness.Unknown, default, default, default, 0, false, 0);
        string name = disk.Exists(Name) ? Name : TemporaryName;
        if (!disk.Exists(name)) return null;
        using IDiskFile file = disk.Open(name);
        Span<byte> slots = stackalloc byte[2 * SlotBytes];
        slots.Clear();
        Exists = file.Read(0, slots) == slots.Length;
        int readable = 0;
        for (int slot = 0; slot < 2; slot++)
        {
            bool isReadable = TryRead(slots, slot, out Copy found, out _);
            if (!isReadable) continue;
            readable++;
            if (found.Version <= _version) continue;
            _version = found.Version;
            (Newest, Completeness, Reach, Owner, IncarnationNumber) = (found.HardState, found.Completeness, found.Reach, found.Owner, found.Life);
            Committed = found.Committed;
        }

        // The placeholder shows that a startup was interrupted between writing the two slots. That startup knew the term and vote, and the node has not
        // voted since, so one readable slot is enough.
        if (readable == 2 || Reach == LostReach) return Newest;

        // A write that has landed in the wrong slot may be all that is left of a vote (E1).
        for (int slot = 0; slot < 2; slot++)
        {
            bool isOwn = !TryRead(slots, slot, out Copy misplaced, out _) && misplaced.Owner == (owner.IsNone ? Owner : owner);
            if (isOwn && misplaced.Version > _version) (_version, Newest, Reach) = (misplaced.Version, misplaced.HardState, misplaced.Reach);
        }

        // The unreadable slot may have been newer, and may have recorded that the log lacks more. Opening the log writes its incarnation into both slots.
        (Completeness, Committed) = (LogCompleteness.Unknown, 0);
        return null;
    }

    /// <summary>Whether the copy names a different vote in the same term as the log.</summary>
    public bool Contradicts(HardState log) => Newest.Term == log.Term && !Newest.VotedFor.IsNone && !log.VotedFor.IsNone && Newest != log;

    /// <summary>Opens the file, and durably makes the copy match the log. The caller must sync the directory.</summary>
    /// <param name="hardState">Term and vote.</param>
    /// <param name="completeness">The log's status.</param>
    /// <param name="reach">How far the log is known to be durable, or to have been durable once.</param>
    /// <param name="committed">How far the log is known to be committed, or 0 if that is unknown.</param>
    public void Open(HardState hardState, LogCompleteness completeness, LogAddress reach, long committed = 0)
    {
        Read();
        (Completeness, Reach, Committed) = (completeness, reach, committed);
        RenameAndRestore();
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
    /// Renames the file and renames it back. If an earlier process failed to sync the directory, the name is visible but not on the device (see
    /// <see cref="SegmentFiles.RenameAndRestore"/>). Without this file, the log is rejected.
    /// </summary>
    private void RenameAndRestore()
    {
        if (disk.Exists(Name)) disk.Rename(Name, TemporaryName);
        if (disk.Exists(TemporaryName)) disk.Rename(TemporaryName, Name);
    }

    /// <summary>
    /// Records what is durable in the log: the term and vote, how far the log reaches, and how much of that is committed. The write is not synced, because it
    /// is needed to detect a missing end only long after the system has written it back. It costs one 512-byte write to the page cache.
    /// </summary>
    /// <exception cref="DiskFullException">The copy has its previous contents, or its unsynced slot cannot be read.</exception>
    public void Write(HardState hardState, LogAddress reach, long committed = 0)
    {
        // A rejected write may have reached the file anyway, and would count as the newest, so it is overwritten before anything is synced.
        if (reach == Reach && hardState == Written && committed == Committed && !_isRejected) return;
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

    /// <summary>Returns how many bytes of the open segment are durable beyond the <see cref="Reach"/> that would survive a power loss.</summary>
    public long BytesAhead(LogAddress reach) => reach.Packed - _durableReach.Packed;

    /// <summary>Records a new status of the log, which is durable after <see cref="Sync"/>.</summary>
    public void Write(LogCompleteness completeness)
    {
        if (completeness == Completeness && !_isRejected) return;
        LogCompleteness before = Completeness;
        Completeness = completeness;
        try
        {
            Put(Written);
        }
        catch (DiskFullException)
        {
            Completeness = before;
            throw;
        }
    }

    private void Put(HardState hardState)
    {
        // Never write to the slot that was synced last while the other one is unsynced. Adding two keeps the same slot.
        long version = _version + (_isDirty ? 2 : 1);
        Span<byte> bytes = _writeBuffer;
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, Magic);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[8..], version);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[16..], hardState.Term);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[24..], hardState.VotedFor.Value);
        bytes[CompletenessOffset] = (byte)Completeness;
        BinaryPrimitives.WriteInt64LittleEndian(bytes[ReachOffset..], Reach.Packed);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[OwnerOffset..], owner.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[IncarnationOffset..], IncarnationToWrite);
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

        _isRejected = true;
        _file!.Write((version & 1) * SlotBytes, bytes);

        // A write that fails on a full disk may tear its slot. The next write then goes to the same slot, so that the other one stays intact.
        _version = version;
        _isRejected = false;
        _isDirty = true;
        Written = hardState;
    }

    /// <summary>Durably writes the same contents to both slots, because a slot that describes a longer log would no longer be true.</summary>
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
    /// Reads the copy again and, if any part differs from what was written, rewrites both slots one after the other, because the copy was useless in that
    /// state. Only durable contents are checked.
    /// </summary>
    /// <returns>True if the copy was corrupted and has been durably repaired.</returns>
    public bool Repair()
    {
        // A write that failed on a full disk is repeated with the batch that it belongs to.
        if (_isRejected) return false;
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
            // A read error is not evidence of corruption. The next pass tries again.
            return true;
        }

        int newest = (int)(_version & 1);
        var expected = new Copy(_version, Written, Completeness, Reach, owner, IncarnationToWrite, Committed);
        return TryRead(slots, newest, out Copy found, out bool isIntact) && isIntact && found == expected
            && TryRead(slots, 1 - newest, out _, out isIntact) && isIntact;
    }

    /// <summary>
    /// Reads a slot, using the newer of its valid halves. The version determines which slot it was written to, so a misdirected write makes the slot
    /// unreadable. In that case <paramref name="copy"/> is what has landed there. It is the default if neither half is valid.
    /// </summary>
    private static bool TryRead(ReadOnlySpan<byte> slots, int slot, out Copy copy, out bool isIntact)
    {
        ReadOnlySpan<byte> place = slots.Slice(slot * SlotBytes, SlotBytes);
        bool isFirst = TryReadHalf(place[..HalfBytes], mayHaveCommitted: false, out copy);
        bool isSecond = TryReadHalf(place[HalfBytes..], mayHaveCommitted: true, out Copy second);
        if (isSecond && (!isFirst || second.Version >= copy.Version)) copy = second;
        if (!isFirst && !isSecond) copy = default;
        isIntact = isFirst && isSecond;
        return (isFirst || isSecond) && (copy.Version & 1) == slot;
    }

    private static bool TryReadHalf(ReadOnlySpan<byte> bytes, bool mayHaveCommitted, out Copy copy)
    {
        // An earlier version has written zeros there.
        bool hasCommitted = mayHaveCommitted && bytes[UsedBytes..UsedBytesOfSecond].ContainsAnyExcept((byte)0);
        copy = new Copy(
            BinaryPrimitives.ReadInt64LittleEndian(bytes[8..]),
            new HardState(BinaryPrimitives.ReadInt64LittleEndian(bytes[16..]), new NodeId(BinaryPrimitives.ReadUInt32LittleEndian(bytes[24..]))),
            (LogCompleteness)bytes[CompletenessOffset],
            LogAddress.Unpack(BinaryPrimitives.ReadInt64LittleEndian(bytes[ReachOffset..])),
            new NodeIdentity(BinaryPrimitives.ReadUInt64LittleEndian(bytes[OwnerOffset..])),
            BinaryPrimitives.ReadUInt32LittleEndian(bytes[IncarnationOffset..]),
            hasCommitted ? BinaryPrimitives.ReadInt64LittleEndian(bytes[CommittedOffset..]) : 0);
        if (hasCommitted && BinaryPrimitives.ReadUInt32LittleEndian(bytes[CommittedChecksumOffset..]) != Crc32C.Compute(bytes[..CommittedChecksumOffset]))
            return false;
        return BinaryPrimitives.ReadUInt64LittleEndian(bytes) == Magic
            && BinaryPrimitives.ReadUInt32LittleEndian(bytes[ChecksumOffset..]) == Crc32C.Compute(bytes[..ChecksumOffset])
            && !bytes[(hasCommitted ? UsedBytesOfSecond : UsedBytes)..].ContainsAnyExcept((byte)0);
    }

    private readonly record struct Copy(
        long Version, HardState HardState, LogCompleteness Completeness, LogAddress Reach, NodeIdentity Owner, uint Life, long Committed);
}
