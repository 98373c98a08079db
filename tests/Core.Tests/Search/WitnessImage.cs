using DEngine.Core.Members;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Search;

/// <summary>Decodes the snapshot that a leader has produced for a witness, so that the witness installs what was really sent.</summary>
internal static class WitnessImage
{
    public static Image Decode(SnapshotId id, ReadOnlySpan<byte> bytes)
    {
        if (!SnapshotFormat.TryReadHeader(bytes, out LogPosition last, out uint checksum)) throw Invalid(id, "has no valid header");
        (Membership? members, bool lacksData) = (null, false);
        for (ReadOnlySpan<byte> rest = bytes[SnapshotFormat.HeaderBytes..]; !rest.IsEmpty;)
        {
            ReadOnlySpan<byte> chunk = rest[..(SnapshotFormat.ChunkHeaderBytes + SnapshotFormat.LengthOf(rest))];
            checksum = SnapshotFormat.ChecksumOf(chunk, checksum);
            if (checksum != SnapshotFormat.ChecksumIn(chunk)) throw Invalid(id, "has a wrong checksum");
            SnapshotSection section = SnapshotFormat.SectionOf(chunk);
            if (section == SnapshotSection.Membership) members = MembershipFormat.TryRead(chunk[SnapshotFormat.ChunkHeaderBytes..]);
            lacksData |= section == SnapshotSection.Omitted;
            rest = rest[chunk.Length..];
        }

        if (id != new SnapshotId(last, bytes.Length, checksum)) throw Invalid(id, $"contains {bytes.Length} bytes of a snapshot of {last}");
        if (!lacksData) throw Invalid(id, "is not marked as having no data");
        return new Image(id, Digest: 0, TimeSpan.Zero, members ?? throw Invalid(id, "lists no members"), LacksData: true);
    }

    private static PropertyException Invalid(SnapshotId id, string problem) => new($"witness snapshot: {id} {problem}");
}
