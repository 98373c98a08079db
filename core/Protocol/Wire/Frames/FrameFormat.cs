using System.Buffers;
using System.ComponentModel;

namespace DEngine.Protocol.Wire.Frames;

/// <summary>
/// Where things are in a frame, little-endian:
/// <c>[u32 length of what follows the checksums][u32 CRC32C of the length][u32 CRC32C of the length and of what follows][u8 kind][u8 0]
/// [u16 feature level][u32 group][body]</c>. The length has a checksum of its own because a reader acts on it before the rest has come: damaged upwards, it
/// would leave the reader waiting for bytes that never come. A process has one group of nodes so far, number 0.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class FrameFormat
{
    /// <summary>Bytes of length and both checksums, in front of the kind.</summary>
    public const int HeaderBytes = 12;

    /// <summary>Bytes of a frame with an empty body: the header, kind, feature level and group.</summary>
    public const int OverheadBytes = HeaderBytes + 8;

    /// <summary>No message takes more than this beside its payload, so a payload of a frame's maximum less this always fits.</summary>
    public const int MessageOverheadBytesMax = 128;

    /// <summary>Default for the largest whole frame between peers.</summary>
    public const int PeerFrameBytesMax = 64 << 20;

    /// <summary>Default for the largest whole frame from or to a native client.</summary>
    public const int ClientFrameBytesMax = 4 << 20;

    /// <summary>
    /// Largest payload (a command with its envelope; a key and its value) to let into the system where frames are at most
    /// <paramref name="frameBytesMax"/>: it fits every message that may have to carry it on, one record of a scan included.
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

    /// <summary>What a whole frame carries; a kind that there is not, where it is too short to say.</summary>
    internal static MessageKind KindOf(ReadOnlySpan<byte> frame) => frame.Length > KindOffset ? (MessageKind)frame[KindOffset] : default;

    internal static bool IsKnown(byte kind) => Kinds.Contains(kind);
}
