using System.Buffers.Binary;
using System.Text;
using DEngine.Protocol.Access;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Storage.Identity;

/// <summary>
/// One copy of the contents of the file <see cref="DirectoryIdentity.FileName"/>. It is little-endian, with a checksum over the entire record
/// (docs/internals/wal-format.md).
/// </summary>
/// <param name="Owner">The node that the directory belongs to.</param>
/// <param name="Identity">The directory's unique identity.</param>
/// <param name="Incarnation">The directory's newest incarnation.</param>
/// <param name="Past">The earlier incarnations.</param>
/// <param name="InLog">
/// The number of the newest incarnation that the log also contains, or 0 if it contains none or an earlier version wrote this record.
/// </param>
/// <param name="ProtectsMs">See <see cref="DirectoryLife.ProtectedMs"/>.</param>
internal readonly record struct IdentityRecord(
    DirectoryOwner Owner, NodeIdentity Identity, Incarnation Incarnation, PastLives Past, uint InLog = 0, uint ProtectsMs = 0)
{
    /// <summary>The size of a copy. Each copy has a sector of its own.</summary>
    public const int Bytes = 512;

    private const ulong Magic = 0x3244_4949_474E_4544; // "DENGIID2"
    private const int NodeOffset = 8;
    private const int StartsOffset = 12;
    private const int DirectoryOffset = 16;
    private const int NonceOffset = 24;
    private const int LengthOffset = 28;
    private const int NameOffset = 32;
    private const int PastOffset = NameOffset + DirectoryOwner.ClusterBytesMax + 1;
    private const int ChecksumOffset = Bytes - sizeof(uint);
    private const int InLogOffset = ChecksumOffset - sizeof(uint);
    private const int ProtectsOffset = InLogOffset - sizeof(uint);
    private const int AuthRequirementOffset = ProtectsOffset - AuthRequirement.Bytes;

    /// <summary>What the node knows about authentication. An earlier version's record has zeros here, which carry no information.</summary>
    public AuthRequirement AuthRequirement { get; init; }

    public void Write(Span<byte> target)
    {
        target.Clear();
        BinaryPrimitives.WriteUInt64LittleEndian(target, Magic);
        BinaryPrimitives.WriteUInt32LittleEndian(target[NodeOffset..], Owner.Node.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(target[StartsOffset..], Incarnation.Starts);
        BinaryPrimitives.WriteUInt64LittleEndian(target[DirectoryOffset..], Identity.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(target[NonceOffset..], Incarnation.Nonce);
        int length = Encoding.UTF8.GetBytes(Owner.Cluster, target.Slice(NameOffset, DirectoryOwner.ClusterBytesMax));
        BinaryPrimitives.WriteInt32LittleEndian(target[LengthOffset..], length);
        Past.Write(target[PastOffset..]);
        BinaryPrimitives.WriteUInt32LittleEndian(target[InLogOffset..], InLog);
        BinaryPrimitives.WriteUInt32LittleEndian(target[ProtectsOffset..], ProtectsMs);
        var authRequirement = new BodyWriter(target[AuthRequirementOffset..ProtectsOffset]);
        AuthRequirement.Write(ref authRequirement);
        BinaryPrimitives.WriteUInt32LittleEndian(target[ChecksumOffset..], Crc32C.Compute(target[..ChecksumOffset]));
    }

    /// <summary>Parses a record, or returns null if the bytes are corrupted or are not a record.</summary>
    public static IdentityRecord? TryRead(ReadOnlySpan<byte> bytes)
    {
        if (BinaryPrimitives.ReadUInt64LittleEndian(bytes) != Magic) return null;
        if (BinaryPrimitives.ReadUInt32LittleEndian(bytes[ChecksumOffset..]) != Crc32C.Compute(bytes[..ChecksumOffset])) return null;
        int length = BinaryPrimitives.ReadInt32LittleEndian(bytes[LengthOffset..]);
        if (length is < 0 or > DirectoryOwner.ClusterBytesMax) return null;
        var owner = new DirectoryOwner(
            Encoding.UTF8.GetString(bytes.Slice(NameOffset, length)), new NodeId(BinaryPrimitives.ReadUInt32LittleEndian(bytes[NodeOffset..])));
        var incarnation = new Incarnation(
            BinaryPrimitives.ReadUInt32LittleEndian(bytes[StartsOffset..]), BinaryPrimitives.ReadUInt32LittleEndian(bytes[NonceOffset..]));
        PastLives past = PastLives.Read(bytes[PastOffset..]);
        uint inLog = BinaryPrimitives.ReadUInt32LittleEndian(bytes[InLogOffset..]);
        uint protects = BinaryPrimitives.ReadUInt32LittleEndian(bytes[ProtectsOffset..]);
        var identity = new NodeIdentity(BinaryPrimitives.ReadUInt64LittleEndian(bytes[DirectoryOffset..]));
        var authRequirement = new BodyReader(bytes[AuthRequirementOffset..ProtectsOffset]);
        return new IdentityRecord(owner, identity, incarnation, past, inLog, protects) { AuthRequirement = AuthRequirement.Read(ref authRequirement) };
    }
}
