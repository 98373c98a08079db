using System.Buffers;
using System.Buffers.Binary;
using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Wire.Frames;

/// <summary>The result of parsing the bytes at the start of a buffer with <see cref="FrameParser"/>.</summary>
internal enum FrameStatus : byte
{
    /// <summary>The frame is not complete yet.</summary>
    NeedMore = 0,

    /// <summary>The frame is complete, and its checksums are valid.</summary>
    Frame = 1,

    /// <summary>The bytes cannot be a valid frame. The frame boundaries are lost, so close the connection.</summary>
    Invalid = 2,
}

/// <summary>Why bytes are not a frame.</summary>
internal enum FrameError : byte
{
    /// <summary>Nothing is wrong.</summary>
    None = 0,

    /// <summary>The checksum of the length does not match, because of a transmission error or a different protocol.</summary>
    BadHeaderChecksum = 1,

    /// <summary>Too short for kind, feature level and group.</summary>
    Empty = 2,

    /// <summary>The frame would exceed the specified size limit.</summary>
    TooLarge = 3,

    /// <summary>The kind or the body is corrupted.</summary>
    BadChecksum = 4,

    /// <summary>The frame is intact, but of a kind that this version does not know.</summary>
    UnknownKind = 5,
}

/// <summary>Result of <see cref="FrameParser"/>.</summary>
/// <param name="Status">What was found.</param>
/// <param name="Error">Set when <see cref="FrameStatus.Invalid"/>.</param>
/// <param name="Length">
/// For a complete frame, its total length, so the frame is <c>buffer[..Length]</c>. If more bytes are needed, the buffer length at which it is worth parsing
/// again, which never exceeds the limit. For an invalid frame, 0.
/// </param>
/// <param name="Kind">Kind of the frame; set when <see cref="FrameStatus.Frame"/>.</param>
internal readonly record struct FrameResult(FrameStatus Status, FrameError Error, int Length, MessageKind Kind)
{
    internal static FrameResult NeedMore(int length) => new(FrameStatus.NeedMore, FrameError.None, length, default);

    internal static FrameResult Complete(int length, MessageKind kind) => new(FrameStatus.Frame, FrameError.None, length, kind);

    internal static FrameResult Invalid(FrameError error) => new(FrameStatus.Invalid, error, 0, default);
}

/// <summary>
/// Finds the frame at the start of a buffer, and verifies its checksums. It is stateless and thread-safe, allocates nothing, and never throws for any input.
/// </summary>
internal static class FrameParser
{
    /// <summary>Parses the start of <paramref name="buffer"/>, which may hold less or more than one frame.</summary>
    /// <param name="buffer">The received bytes.</param>
    /// <param name="frameBytesMax">Largest whole frame to accept, at least <see cref="FrameFormat.OverheadBytes"/>.</param>
    public static FrameResult Parse(ReadOnlySpan<byte> buffer, int frameBytesMax)
    {
        if (buffer.Length < FrameFormat.ChecksumOffset) return FrameResult.NeedMore(FrameFormat.OverheadBytes);
        FrameResult header = ParseHeader(buffer, frameBytesMax, out uint headerChecksum);
        if (header.Status == FrameStatus.Invalid || buffer.Length < header.Length) return header;

        ReadOnlySpan<byte> content = buffer[FrameFormat.KindOffset..header.Length];
        uint expected = BinaryPrimitives.ReadUInt32LittleEndian(buffer[FrameFormat.ChecksumOffset..]);
        return Finish(Crc32C.Compute(content, headerChecksum) == expected, content[0], header.Length);
    }

    /// <inheritdoc cref="Parse(ReadOnlySpan{byte}, int)"/>
    public static FrameResult Parse(in ReadOnlySequence<byte> buffer, int frameBytesMax)
    {
        if (buffer.IsSingleSegment) return Parse(buffer.FirstSpan, frameBytesMax);
        if (buffer.Length < FrameFormat.OverheadBytes) return ParseFront(buffer, frameBytesMax);

        Span<byte> front = stackalloc byte[FrameFormat.OverheadBytes];
        buffer.Slice(0, FrameFormat.OverheadBytes).CopyTo(front);
        FrameResult header = ParseHeader(front, frameBytesMax, out uint checksum);
        if (header.Status == FrameStatus.Invalid || buffer.Length < header.Length) return header;

        foreach (ReadOnlyMemory<byte> segment in buffer.Slice(FrameFormat.KindOffset, header.Length - FrameFormat.KindOffset))
        {
            checksum = Crc32C.Compute(segment.Span, checksum);
        }

        uint expected = BinaryPrimitives.ReadUInt32LittleEndian(front[FrameFormat.ChecksumOffset..]);
        return Finish(checksum == expected, front[FrameFormat.KindOffset], header.Length);
    }

    private static FrameResult ParseFront(in ReadOnlySequence<byte> buffer, int frameBytesMax)
    {
        Span<byte> front = stackalloc byte[(int)buffer.Length];
        buffer.CopyTo(front);
        return Parse(front, frameBytesMax);
    }

    private static FrameResult ParseHeader(ReadOnlySpan<byte> front, int frameBytesMax, out uint headerChecksum)
    {
        headerChecksum = Crc32C.Compute(front[..FrameFormat.HeaderChecksumOffset]);
        if (headerChecksum != BinaryPrimitives.ReadUInt32LittleEndian(front[FrameFormat.HeaderChecksumOffset..]))
        {
            return FrameResult.Invalid(FrameError.BadHeaderChecksum);
        }

        uint length = BinaryPrimitives.ReadUInt32LittleEndian(front);
        if (length < FrameFormat.BodyOffset - FrameFormat.KindOffset) return FrameResult.Invalid(FrameError.Empty);
        long totalBytes = FrameFormat.HeaderBytes + (long)length;
        return totalBytes > frameBytesMax ? FrameResult.Invalid(FrameError.TooLarge) : FrameResult.NeedMore((int)totalBytes);
    }

    private static FrameResult Finish(bool intact, byte kind, int length)
    {
        if (!intact) return FrameResult.Invalid(FrameError.BadChecksum);
        return FrameFormat.IsKnown(kind) ? FrameResult.Complete(length, (MessageKind)kind) : FrameResult.Invalid(FrameError.UnknownKind);
    }
}
