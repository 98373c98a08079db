using System.Buffers.Binary;
using System.Text;
using System.Text.Unicode;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Core.Members;

/// <summary>
/// The little-endian binary format of a configuration in log entries and snapshots. The header is <c>[u8 version, 3][u16 feature level][u16 members][u64
/// backup][u64 root] [u64 branch]</c>, whose last three fields are the history (Z6). Each member follows, in ascending order of id, as <c>[u32 id][u8 role][u8
/// attributes][u64 identity][u32 starts] [u32 nonce][u16 feature level][u16 bytes][address in UTF-8]</c>. Then come the accepted losses
/// (<see cref="AcceptedLosses"/>), and the removed nodes as <c>[u8 nodes][u32 id]…</c>. Empty lists at the end are omitted. The version and the feature level
/// keep their offsets in every later version. Version 4 adds the date at the end (<see cref="EntryDate"/>), and entries use it from feature level 0.4 on.
/// </summary>
internal static class MembershipFormat
{
    private const byte Version = 3, DatedVersion = 4;
    private const int LevelAt = 1;
    private const int CountAt = LevelAt + sizeof(ushort);
    private const int HistoryAt = CountAt + sizeof(ushort);
    private const int HeaderBytes = HistoryAt + (3 * sizeof(ulong));
    private const int AttributesAt = sizeof(uint) + 1;
    private const int IdentityAt = AttributesAt + 1;
    private const int IncarnationAt = IdentityAt + sizeof(ulong);
    private const int AddressAt = IncarnationAt + (2 * sizeof(uint)) + sizeof(ushort);
    private const int MemberBytes = AddressAt + sizeof(ushort);
    private const MemberAttributes KnownAttributes =
        MemberAttributes.ReadOnly | MemberAttributes.Witness | MemberAttributes.Promotable | MemberAttributes.Replacing;

    /// <summary>Serializes a configuration into a new array.</summary>
    public static byte[] Write(Membership membership)
    {
        ArgumentNullException.ThrowIfNull(membership);
        Invariant.Holds(!membership.IsInitial, "an initial configuration is never written to the log");
        int addressBytes = 0;
        foreach (ref readonly Member member in membership.Members) addressBytes += Encoding.UTF8.GetByteCount(member.Address ?? "");
        int removedBytes = membership.Removed.IsEmpty ? 0 : 1 + (membership.Removed.Length * sizeof(uint));
        int lossBytes = membership.Losses.All.IsEmpty && removedBytes == 0 ? 0 : membership.Losses.Bytes;
        byte[] bytes = new byte[HeaderBytes + (membership.Members.Length * MemberBytes) + addressBytes + lossBytes + removedBytes];
        bytes[0] = Version;
        BinaryPrimitives.WriteUInt16LittleEndian(bytes.AsSpan(LevelAt), membership.Level.Value);
        BinaryPrimitives.WriteUInt16LittleEndian(bytes.AsSpan(CountAt), checked((ushort)membership.Members.Length));
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(HistoryAt), membership.History.Backup);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(HistoryAt + sizeof(ulong)), membership.History.Root);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(HistoryAt + (2 * sizeof(ulong))), membership.History.Branch);
        Span<byte> rest = bytes.AsSpan(HeaderBytes);
        foreach (ref readonly Member member in membership.Members) rest = rest[Write(rest, member)..];
        Invariant.Holds(rest.Length == lossBytes + removedBytes, "an encoded configuration has its computed length");
        var lists = new BodyWriter(rest);
        if (lossBytes > 0) membership.Losses.Write(ref lists);
        if (removedBytes > 0) lists.Nodes(membership.Removed);
        return bytes;
    }

    /// <summary>
    /// Returns the feature level of a serialized configuration, even one of a later format version, or none if the bytes are not a configuration.
    /// </summary>
    public static FeatureLevel LevelOf(ReadOnlySpan<byte> bytes) =>
        bytes.Length < CountAt || bytes[0] < Version ? FeatureLevel.None : FeatureLevel.From(BinaryPrimitives.ReadUInt16LittleEndian(bytes[LevelAt..]));

    /// <summary>
    /// Reads what <see cref="Write(Membership)"/> wrote. Returns null if the bytes are not a configuration that this release can read. It does not throw for
    /// any input.
    /// </summary>
    public static Membership? TryRead(ReadOnlySpan<byte> bytes)
    {
        if (HasDate(bytes)) bytes = bytes[..^EntryDate.Bytes];
        else if (bytes.Length < HeaderBytes || bytes[0] != Version) return null;
        if (LevelOf(bytes).IsNewer) return null;
        int count = BinaryPrimitives.ReadUInt16LittleEndian(bytes[CountAt..]);
        var members = new List<Member>(Math.Min(count, bytes.Length / MemberBytes));
        ReadOnlySpan<byte> rest = bytes[HeaderBytes..];
        while (members.Count < count)
        {
            if (!TryRead(ref rest, out Member member)) return null;
            bool inOrder = !member.Id.IsNone && (members.Count == 0 || members[^1].Id < member.Id);
            if (!inOrder || (member.IsReplacing && LevelOf(bytes) < FeatureLevel.Fifth)) return null;
            members.Add(member);
        }

        bool isJoint = members.Exists(member => member.IsTransitional);
        bool hasVoters = members.Exists(member => member.IsVoter) && (!isJoint || members.Exists(member => member.WasVoter));
        var history = new HistoryId(
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[HistoryAt..]), BinaryPrimitives.ReadUInt64LittleEndian(bytes[(HistoryAt + sizeof(ulong))..]),
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[(HistoryAt + (2 * sizeof(ulong)))..]));
        return TryRead(rest, out AcceptedLosses losses, out NodeId[] removed) && hasVoters
            ? new Membership(members, history: history, level: LevelOf(bytes), losses: losses, removed: removed)
            : null;
    }

    internal static bool HasDate(ReadOnlySpan<byte> bytes) =>
        bytes.Length >= HeaderBytes + EntryDate.Bytes && bytes[0] == DatedVersion && LevelOf(bytes) >= FeatureLevel.Fourth;

    /// <summary>A copy of what <see cref="Write(Membership)"/> wrote, with a date.</summary>
    internal static byte[] WithDate(ReadOnlySpan<byte> bytes, long dateMs)
    {
        byte[] dated = EntryDate.Append(bytes, dateMs);
        dated[0] = DatedVersion;
        return dated;
    }

    private static bool TryRead(ReadOnlySpan<byte> rest, out AcceptedLosses losses, out NodeId[] removed)
    {
        losses = default;
        removed = [];
        if (rest.IsEmpty) return true;
        var body = new BodyReader(rest);
        losses = AcceptedLosses.Read(ref body);
        if (body.Remaining == 0) return body.End() && !losses.All.IsEmpty;
        removed = body.Nodes();
        return body.End() && removed.Length > 0;
    }

    private static int Write(Span<byte> target, in Member member)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(target, member.Id.Value);
        target[sizeof(uint)] = (byte)member.Role;
        target[AttributesAt] = (byte)member.Attributes;
        BinaryPrimitives.WriteUInt64LittleEndian(target[IdentityAt..], member.Identity.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(target[IncarnationAt..], member.Incarnation.Starts);
        BinaryPrimitives.WriteUInt32LittleEndian(target[(IncarnationAt + sizeof(uint))..], member.Incarnation.Nonce);
        BinaryPrimitives.WriteUInt16LittleEndian(target[(IncarnationAt + (2 * sizeof(uint)))..], member.Incarnation.Level.Value);
        int length = Encoding.UTF8.GetBytes(member.Address ?? "", target[MemberBytes..]);
        BinaryPrimitives.WriteUInt16LittleEndian(target[AddressAt..], checked((ushort)length));
        return MemberBytes + length;
    }

    private static bool TryRead(ref ReadOnlySpan<byte> rest, out Member member)
    {
        member = default;
        if (rest.Length < MemberBytes) return false;
        int addressBytes = BinaryPrimitives.ReadUInt16LittleEndian(rest[AddressAt..]);
        if (rest.Length < MemberBytes + addressBytes) return false;
        ReadOnlySpan<byte> address = rest.Slice(MemberBytes, addressBytes);
        var incarnation = new Incarnation(
            BinaryPrimitives.ReadUInt32LittleEndian(rest[IncarnationAt..]), BinaryPrimitives.ReadUInt32LittleEndian(rest[(IncarnationAt + sizeof(uint))..]),
            FeatureLevel.From(BinaryPrimitives.ReadUInt16LittleEndian(rest[(IncarnationAt + (2 * sizeof(uint)))..])));
        member = new Member(
            new NodeId(BinaryPrimitives.ReadUInt32LittleEndian(rest)), (MembershipRole)rest[sizeof(uint)],
            new NodeIdentity(BinaryPrimitives.ReadUInt64LittleEndian(rest[IdentityAt..])), incarnation, (MemberAttributes)rest[AttributesAt],
            address.IsEmpty ? null : Encoding.UTF8.GetString(address));
        rest = rest[(MemberBytes + address.Length)..];
        return Enum.IsDefined(member.Role) && (member.Attributes & ~KnownAttributes) == 0 && address.Length <= BodyReader.AddressBytesMax
            && Utf8.IsValid(address);
    }
}
