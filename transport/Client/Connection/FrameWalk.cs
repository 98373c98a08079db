using System.Buffers.Binary;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Connection;

/// <summary>Steps through frames that a <see cref="FrameParser"/> has already verified.</summary>
internal static class FrameWalk
{
    /// <summary>Returns the total length of the frame that begins at <paramref name="at"/>.</summary>
    public static int LengthAt(byte[] frames, int at) =>
        FrameFormat.HeaderBytes + (int)BinaryPrimitives.ReadUInt32LittleEndian(frames.AsSpan(at));
}
