using System.Buffers;
using DEngine.Core.Members;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Witnesses;

/// <summary>What a leader sends a witness in place of its snapshot: a few hundred bytes, made in memory and received like any snapshot.</summary>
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
