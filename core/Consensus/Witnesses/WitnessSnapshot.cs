using System.Buffers;
using DEngine.Core.Members;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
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
        var encoder = new SnapshotEncoder(last, membership.Level);
        ArrayBufferWriter<byte> output = new(), digest = new();
        new SnapshotDigest(0, 0, default(StateHash).Value(), TimeSpan.Zero).Write(digest);
        encoder.Begin(output);
        if (!membership.IsInitial) encoder.Write(output, SnapshotSection.Membership, MembershipFormat.Write(membership));
        encoder.Write(output, SnapshotSection.Omitted, []);
        encoder.Write(output, SnapshotSection.Digest, digest.WrittenSpan);
        encoder.End(output);
        bytes = output.WrittenMemory;
        return encoder.Id;
    }
}
