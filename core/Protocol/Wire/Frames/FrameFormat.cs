using System.Buffers;

namespace DEngine.Protocol.Wire.Frames;

/// <summary>
/// Defines the layout of a frame, which is little-endian: <c>[u32 length of what follows the checksums][u32 CRC32C of the length][u32 CRC32C of the length and
/// of what follows][u8 kind][u8 0] [u16 feature level][u32 group][body]</c>. The length has its own checksum because a reader acts on it before the rest has
/// arrived. If corruption increased the length, the reader would wait for bytes that never come. Currently, a process has only one group of nodes, number 0.
/// </summary>
internal static class FrameFormat
{
    /// <summary>Bytes of length and both checksums, in front of the kind.</summary>
    public const int HeaderBytes = 12;

    /// <summary>Bytes of a frame with an empty body: the header, kind, feature level and group.</summary>
    public const int OverheadBytes = HeaderBytes + 8;

    /// <summary>
    /// The maximum size of a message without its payload. A payload always fits if it is at least this much smaller than the maximum frame size.
    /// </summary>
    public const int MessageOverheadBytesMax = 128;

    /// <summary>Default for the largest whole frame between peers.</summary>
    public const int PeerFrameBytesMax = 64 << 20;

    /// <summary>Default for the largest whole frame from or to a native client.</summary>
    public const int ClientFrameBytesMax = 4 << 20;

    /// <summary>
    /// Returns the size of the largest payload (a command with its envelope, or a key and its value) that may be accepted if frames are limited to
    /// <paramref name="frameBytesMax"/>. Such a payload fits in every message that may have to carry it, including one record of a scan.
    /// </summary>
    public static int PayloadBytesMax(int frameBytesMax) => frameBytesMax - MessageOverheadBytesMax;

    /// <summary>Where the checksum of the length is.</summary>
    public const int HeaderChecksumOffset = 4;

    /// <summary>Where the checksum of the frame is.</summary>
    public const int ChecksumOffset = 8;

    internal const int KindOffset = HeaderBytes;
    internal const int ReservedOffset = KindOffset + 1;
    internal const int LevelOffset = KindOffset + 2;
    internal const int GroupOffset = KindOffset + 4;
    internal const int BodyOffset = OverheadBytes;

    private static readonly SearchValues<byte> Kinds = SearchValues.Create([.. Enum.GetValues<MessageKind>().Select(kind => (byte)kind)]);

    /// <summary>Returns the kind of a complete frame, or an undefined kind if the frame is too short to have one.</summary>
    internal static MessageKind KindOf(ReadOnlySpan<byte> frame) => frame.Length > KindOffset ? (MessageKind)frame[KindOffset] : default;

    internal static bool IsKnown(byte kind) => Kinds.Contains(kind);
}
