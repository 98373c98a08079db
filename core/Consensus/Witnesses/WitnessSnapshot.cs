using System.Buffers;
using DEngine.Core.Members;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Witnesses;

/// <summary>
/// Creates what a leader sends to a witness instead of its snapshot. It has a few hundred bytes, is built in memory, and is received like any other snapshot.
/// </summary>
internal static class WitnessSnapshot
{
    public static SnapshotId Write(LogPosition last, Membership membership, out ReadOnlyMemory<byte> bytes)
    {
        using SnapshotCapture capture = SnapshotCapture.WithoutData(last, membership);
        var encoder = new SnapshotEncoder(last, capture.Level);
        ArrayBufferWriter<byte> output = new(), piece = new();
        encoder.Begin(output);
        for (; capture.WriteNext(piece, out SnapshotSection section); piece.ResetWrittenCount()) encoder.Write(output, section, piece.WrittenSpan);
        encoder.End(output);
        bytes = output.WrittenMemory;
        return encoder.Id;
    }
}
