using System.Buffers.Binary;
using DEngine.Core.Log;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Wal;
using FASTER.core;

namespace DEngine.Storage.Faster.Log;

/// <summary>
/// Everything that one sync of a <see cref="FasterLogStorage"/> makes durable: what FasterLog needs to find its records again, and the state that is not in
/// those records.
/// </summary>
internal sealed record FasterCommit
{
    /// <summary>The size of a commit on disk: one sector, which is written completely or not at all.</summary>
    public const int Bytes = 512;

    private const ulong Magic = 0x3154_494D_4D4F_4345; // "ECOMMIT1", little-endian
    private const int FixedBytes = 88;
    private const int IncarnationOffset = Bytes - sizeof(uint);
    private const int OwnerOffset = IncarnationOffset - sizeof(ulong);
    private const int DroppedOffset = OwnerOffset - sizeof(long);

    /// <summary>The commit's sequence number, which starts at 1 and increases by one.</summary>
    public required long Sequence { get; init; }

    public required HardState HardState { get; init; }

    /// <summary>Why the node is recovering.</summary>
    public RecoveryReason Recovery { get; init; }

    /// <summary>The number of the directory's incarnation in which the commit was written, or 0 if it is unknown.</summary>
    public uint IncarnationNumber { get; init; }

    /// <summary>The data directory that the log belongs to, or none if an earlier version wrote the commit.</summary>
    public NodeIdentity Owner { get; init; }

    /// <summary>Which entries the log holds.</summary>
    public required LogExtent Extent { get; init; }

    /// <summary>The value of <see cref="DroppedPrefix.Before"/>. It is also 0 if an earlier version wrote the commit.</summary>
    public long DroppedBefore { get; init; }

    /// <summary>
    /// The dropped prefix. If an earlier version did not record it, it is derived from the entries, because a log begins after index 1 only if it follows a
    /// snapshot.
    /// </summary>
    public DroppedPrefix Dropped => new(Extent.First > 1 ? Math.Max(DroppedBefore, Extent.First) : DroppedBefore);

    /// <summary>Which entries the log held just before the first record that is needed.</summary>
    public required LogExtent ExtentBefore { get; init; }

    /// <summary>Checksum of the record before the first one that is needed.</summary>
    public required uint ChainBefore { get; init; }

    /// <summary>Checksum of the last record.</summary>
    public required uint Chain { get; init; }

    /// <summary>The sizes of a page and of a segment in bytes, by which addresses are divided.</summary>
    public required (int Page, int Segment) Sizes { get; init; }

    /// <summary>The location of the records in FasterLog's format, or empty if there has never been a record.</summary>
    public required byte[] Metadata { get; init; }

    /// <summary>Returns where FasterLog's records begin and end, and its number for the commit, or zeros if there are no records.</summary>
    public (long Begin, long Until, long Number) Addresses()
    {
        if (Metadata.Length == 0) return default;
        var info = default(FasterLogRecoveryInfo);
        info.Initialize(new BinaryReader(new MemoryStream(Metadata)));
        return (info.BeginAddress, info.UntilAddress, info.CommitNum);
    }

    public void Write(Span<byte> target)
    {
        Invariant.Holds(FixedBytes + Metadata.Length <= DroppedOffset, "a commit fits in a sector", FixedBytes + Metadata.Length, DroppedOffset);
        target.Clear();
        BinaryPrimitives.WriteUInt64LittleEndian(target, Magic);
        BinaryPrimitives.WriteInt64LittleEndian(target[12..], Sequence);
        BinaryPrimitives.WriteInt64LittleEndian(target[20..], HardState.Term);
        BinaryPrimitives.WriteUInt32LittleEndian(target[28..], HardState.VotedFor.Value);
        BinaryPrimitives.WriteInt64LittleEndian(target[32..], Extent.First);
        BinaryPrimitives.WriteInt64LittleEndian(target[40..], Extent.Last);
        BinaryPrimitives.WriteUInt32LittleEndian(target[48..], ChainBefore);
        BinaryPrimitives.WriteUInt32LittleEndian(target[52..], Chain);
        BinaryPrimitives.WriteInt32LittleEndian(target[56..], Sizes.Page);
        BinaryPrimitives.WriteInt32LittleEndian(target[60..], Sizes.Segment);
        BinaryPrimitives.WriteInt32LittleEndian(target[64..], Metadata.Length);
        BinaryPrimitives.WriteInt64LittleEndian(target[68..], ExtentBefore.First);
        BinaryPrimitives.WriteInt64LittleEndian(target[76..], ExtentBefore.Last);
        BinaryPrimitives.WriteInt32LittleEndian(target[84..], (int)Recovery);
        Metadata.CopyTo(target[FixedBytes..]);
        BinaryPrimitives.WriteInt64LittleEndian(target[DroppedOffset..], DroppedBefore);
        BinaryPrimitives.WriteUInt64LittleEndian(target[OwnerOffset..], Owner.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(target[IncarnationOffset..], IncarnationNumber);
        BinaryPrimitives.WriteUInt32LittleEndian(target[8..], Crc32C.Compute(target[12..Bytes]));
    }

    /// <summary>Reads a commit, or returns null if the bytes are not a commit or are a torn one.</summary>
    public static FasterCommit? Read(ReadOnlySpan<byte> source)
    {
        if (BinaryPrimitives.ReadUInt64LittleEndian(source) != Magic) return null;
        if (BinaryPrimitives.ReadUInt32LittleEndian(source[8..]) != Crc32C.Compute(source[12..Bytes])) return null;
        int metadataBytes = BinaryPrimitives.ReadInt32LittleEndian(source[64..]);
        return new FasterCommit
        {
            Sequence = BinaryPrimitives.ReadInt64LittleEndian(source[12..]),
            HardState = new HardState(BinaryPrimitives.ReadInt64LittleEndian(source[20..]), new NodeId(BinaryPrimitives.ReadUInt32LittleEndian(source[28..]))),
            Extent = new LogExtent(BinaryPrimitives.ReadInt64LittleEndian(source[32..]), BinaryPrimitives.ReadInt64LittleEndian(source[40..])),
            ExtentBefore = new LogExtent(BinaryPrimitives.ReadInt64LittleEndian(source[68..]), BinaryPrimitives.ReadInt64LittleEndian(source[76..])),
            ChainBefore = BinaryPrimitives.ReadUInt32LittleEndian(source[48..]),
            Chain = BinaryPrimitives.ReadUInt32LittleEndian(source[52..]),
            Sizes = (BinaryPrimitives.ReadInt32LittleEndian(source[56..]), BinaryPrimitives.ReadInt32LittleEndian(source[60..])),
            Recovery = (RecoveryReason)BinaryPrimitives.ReadInt32LittleEndian(source[84..]),
            DroppedBefore = BinaryPrimitives.ReadInt64LittleEndian(source[DroppedOffset..]),
            Owner = new NodeIdentity(BinaryPrimitives.ReadUInt64LittleEndian(source[OwnerOffset..])),
            IncarnationNumber = BinaryPrimitives.ReadUInt32LittleEndian(source[IncarnationOffset..]),
            Metadata = source.Slice(FixedBytes, metadataBytes).ToArray(),
        };
    }
}
