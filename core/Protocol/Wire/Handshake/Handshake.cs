using System.Buffers.Binary;
using System.Text;
using System.Text.Unicode;
using DEngine.Protocol.Access;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Bodies;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Protocol.Wire.Greeting;

/// <summary>The result of parsing the first bytes of a connection.</summary>
internal enum HelloStatus : byte
{
    /// <summary>The hello is not complete yet.</summary>
    NeedMore = 0,

    /// <summary>The hello is complete.</summary>
    Ok = 1,

    /// <summary>The bytes do not begin with our magic: another protocol.</summary>
    NotOurs = 2,

    /// <summary>
    /// The magic matches, but the hello is too large, is corrupted, or has a layout that no version uses. Respond with <see cref="HandshakeStatus.BadHello"/>,
    /// and close the connection.
    /// </summary>
    Invalid = 3,
}

/// <summary>
/// Encodes and parses the handshake: <c>[magic][u16 length of what follows][u8 type][fields][u32 CRC32C of everything before]</c>. This layout is the same in
/// all versions. A later version may only add fields after the known ones, and this version skips them. Thread-safe. Parsing never throws.
/// </summary>
internal static class Handshake
{
    /// <summary>The base version of the wire format. A connection may negotiate a later one.</summary>
    public const ushort WireVersion = 1;

    /// <summary>
    /// First byte of the magic. No HTTP method and no TLS record begins with it, so one port can tell all three apart by it.
    /// </summary>
    public const byte FirstByte = 0xDE;

    /// <summary>Largest whole hello of any version.</summary>
    public const int HelloBytesMax = 2048;

    /// <summary>Longest cluster id, in bytes of UTF-8.</summary>
    public const int ClusterIdBytesMax = 255;

    /// <summary>The wire version between nodes, and of a node without a store.</summary>
    internal const ushort PeerVersion = 2;

    /// <summary>The wire version between a client and a node that has a store.</summary>
    internal const ushort ClientVersion = 5;

    private const int PrefixBytes = 6;
    private const int ChecksumBytes = 4;
    private const byte ClientHelloType = 1;
    private const byte ServerHelloType = 2;

    private static ReadOnlySpan<byte> Magic => [FirstByte, (byte)'E', (byte)'N', (byte)'G'];

    /// <summary>Returns whether a string is a valid cluster ID, which is 1 to <see cref="ClusterIdBytesMax"/> bytes of well-formed UTF-8.</summary>
    public static bool IsClusterId(string id)
    {
        // A lone surrogate is encoded as U+FFFD, which would turn two different names into the same one.
        byte[] bytes = Encoding.UTF8.GetBytes(id);
        return bytes.Length is > 0 and <= ClusterIdBytesMax && Encoding.UTF8.GetString(bytes) == id;
    }

    /// <summary>Writes the first bytes that the opening side of a connection sends.</summary>
    /// <param name="destination">At least <see cref="HelloBytesMax"/> bytes.</param>
    /// <param name="hello">The hello to write.</param>
    /// <returns>How many bytes were written.</returns>
    public static int Write(Span<byte> destination, ClientHello hello)
    {
        BodyWriter fields = Begin(destination, ClientHelloType);
        fields.UInt16(hello.VersionMin);
        fields.UInt16(hello.VersionMax);
        fields.Byte((byte)hello.Role);
        fields.UInt32(hello.Sender.Value);
        fields.UInt32(hello.Target.Value);
        fields.Int32(hello.FrameBytesMax);
        ClusterId(ref fields, hello.ClusterId);
        Directory(ref fields, hello.Directory);
        Release(ref fields, hello.Release);
        return End(destination, fields);
    }

    /// <summary>Writes the response to a <see cref="ClientHello"/>.</summary>
    /// <inheritdoc cref="Write(Span{byte}, ClientHello)"/>
    public static int Write(Span<byte> destination, ServerHello hello)
    {
        BodyWriter fields = Begin(destination, ServerHelloType);
        fields.UInt16(hello.Version);
        fields.Byte((byte)hello.Status);
        fields.UInt32(hello.Node.Value);
        fields.Int32(hello.FrameBytesMax);
        ClusterId(ref fields, hello.ClusterId);
        Directory(ref fields, hello.Directory);
        Release(ref fields, hello.Release);
        return End(destination, fields);
    }

    /// <summary>Looks for a <see cref="ClientHello"/> at the front of a connection.</summary>
    /// <param name="buffer">The first bytes of the connection; may hold more than the hello.</param>
    /// <param name="hello">The hello, when <see cref="HelloStatus.Ok"/>.</param>
    /// <param name="length">The length of the hello in bytes, if the result is <see cref="HelloStatus.Ok"/>. Frames begin after it.</param>
    public static HelloStatus Parse(ReadOnlySpan<byte> buffer, out ClientHello? hello, out int length)
    {
        hello = null;
        HelloStatus status = Open(buffer, ClientHelloType, out length, out BodyReader fields);
        if (status != HelloStatus.Ok) return status;
        var parsed = new ClientHello
        {
            VersionMin = fields.UInt16(),
            VersionMax = fields.UInt16(),
            Role = fields.Enum<ConnectionRole>(),
            Sender = new NodeId(fields.UInt32()),
            Target = new NodeId(fields.UInt32()),
            FrameBytesMax = fields.Int32(min: FrameFormat.MessageOverheadBytesMax),
            ClusterId = ClusterId(ref fields),
            Directory = Directory(ref fields),
            Release = Release(ref fields),
        };
        if (fields.Failed) return Reject(out length);
        hello = parsed;
        return HelloStatus.Ok;
    }

    /// <summary>Looks for a <see cref="ServerHello"/> at the front of what a server sends.</summary>
    /// <inheritdoc cref="Parse(ReadOnlySpan{byte}, out ClientHello, out int)"/>
    public static HelloStatus Parse(ReadOnlySpan<byte> buffer, out ServerHello? hello, out int length)
    {
        hello = null;
        HelloStatus status = Open(buffer, ServerHelloType, out length, out BodyReader fields);
        if (status != HelloStatus.Ok) return status;
        var parsed = new ServerHello
        {
            Version = fields.UInt16(),
            Status = fields.Enum<HandshakeStatus>(),
            Node = new NodeId(fields.UInt32()),
            FrameBytesMax = fields.Int32(min: FrameFormat.MessageOverheadBytesMax),
            ClusterId = ClusterId(ref fields),
            Directory = Directory(ref fields),
            Release = Release(ref fields),
        };
        if (fields.Failed) return Reject(out length);
        hello = parsed;
        return HelloStatus.Ok;
    }

    private static BodyWriter Begin(Span<byte> destination, byte type)
    {
        Invariant.Holds(destination.Length >= HelloBytesMax, "the buffer for a hello is large enough for any hello");
        var writer = new BodyWriter(destination[..HelloBytesMax]);
        writer.Bytes(Magic);
        writer.UInt16(0);
        writer.Byte(type);
        return writer;
    }

    private static void ClusterId(ref BodyWriter fields, string id)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(id);
        Invariant.Holds(bytes.Length <= ClusterIdBytesMax, "a cluster id does not exceed its maximum length");
        fields.Byte((byte)bytes.Length);
        fields.Bytes(bytes);
    }

    private static void Directory(ref BodyWriter fields, in DirectoryStamp stamp)
    {
        fields.UInt64(stamp.Directory.Value);
        fields.Incarnation(stamp.Incarnation);
        fields.UInt64(stamp.History.Backup);
        fields.UInt64(stamp.History.Root);
        fields.UInt64(stamp.History.Branch);
        Span<byte> past = stackalloc byte[PastLives.Bytes];
        stamp.Past.Write(past);
        fields.Bytes(past);
        stamp.Losses.Write(ref fields);
        fields.UInt32(stamp.ProtectsMs);
        fields.Address(stamp.Address);
        stamp.AuthenticationRule.Write(ref fields);
    }

    private static void Release(ref BodyWriter fields, ReleaseNumber release)
    {
        // Release 0.8 sends endorsements and batches only to a peer that sets these two flags.
        fields.Boolean(true).Boolean(true);
        if (release != ReleaseNumber.None) fields.Byte(release.Major).Byte(release.Minor);
    }

    private static int End(Span<byte> destination, BodyWriter fields)
    {
        int covered = HelloBytesMax - fields.Remaining;
        int length = covered + ChecksumBytes;
        BinaryPrimitives.WriteUInt16LittleEndian(destination[4..], (ushort)(length - PrefixBytes));
        fields.UInt32(Crc32C.Compute(destination[..covered]));
        return length;
    }

    private static HelloStatus Open(ReadOnlySpan<byte> buffer, byte type, out int length, out BodyReader fields)
    {
        length = 0;
        fields = default;
        int compared = Math.Min(buffer.Length, Magic.Length);
        if (!buffer[..compared].SequenceEqual(Magic[..compared])) return HelloStatus.NotOurs;
        if (buffer.Length < PrefixBytes) return HelloStatus.NeedMore;

        int totalBytes = PrefixBytes + BinaryPrimitives.ReadUInt16LittleEndian(buffer[4..]);
        if (totalBytes is > HelloBytesMax or <= PrefixBytes + ChecksumBytes) return HelloStatus.Invalid;
        if (buffer.Length < totalBytes) return HelloStatus.NeedMore;

        ReadOnlySpan<byte> covered = buffer[..(totalBytes - ChecksumBytes)];
        if (Crc32C.Compute(covered) != BinaryPrimitives.ReadUInt32LittleEndian(buffer[covered.Length..])) return HelloStatus.Invalid;
        fields = new BodyReader(covered[PrefixBytes..]);
        if (fields.Byte() != type) return HelloStatus.Invalid;
        length = totalBytes;
        return HelloStatus.Ok;
    }

    private static string ClusterId(ref BodyReader fields)
    {
        ReadOnlySpan<byte> bytes = fields.Bytes(fields.Byte());
        fields.Require(Utf8.IsValid(bytes));
        return fields.Failed ? "" : Encoding.UTF8.GetString(bytes);
    }

    private static DirectoryStamp Directory(ref BodyReader fields)
    {
        var stamp = new DirectoryStamp(
            fields.Identity(), fields.Incarnation(), new HistoryId(fields.UInt64(), fields.UInt64(), fields.UInt64()),
            PastLives.Read(fields.Bytes(PastLives.Bytes)), AcceptedLosses.Read(ref fields), fields.UInt32(), fields.Remaining > 0 ? fields.Address() : null);
        return fields.Remaining < AuthRequirement.Bytes ? stamp : stamp with { AuthenticationRule = AuthRequirement.Read(ref fields) };
    }

    private static ReleaseNumber Release(ref BodyReader fields) =>
        fields.Remaining >= 4 && fields.Bytes(4) is [_, _, var major, var minor] ? new ReleaseNumber(major, minor) : ReleaseNumber.None;

    private static HelloStatus Reject(out int length)
    {
        length = 0;
        return HelloStatus.Invalid;
    }
}
