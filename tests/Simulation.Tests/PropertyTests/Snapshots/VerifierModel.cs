using DEngine.Core.Snapshots;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Snapshots;

namespace DEngine.Simulation.Tests.PropertyTests.Snapshots;

/// <summary>Models what <see cref="SnapshotVerifier"/> must report for any bytes, in pieces of any size: each chunk and each flaw, once.</summary>
internal static class VerifierModel
{
    private const string OtherVersion = "another version";

    public static void Check(byte[] bytes, ref DeterministicRandom random)
    {
        List<SnapshotChunkFound> chunks = [];
        List<SnapshotChunkFound> reported = [];
        List<string> flaws = [];
        if (Read(bytes, chunks, flaws) is { } lastFlaw) flaws.Add(lastFlaw);
        var verifier = new SnapshotVerifier((in chunk, _) => reported.Add(chunk));
        try
        {
            for (int at = 0, count; at < bytes.Length; at += count)
            {
                count = (int)Math.Min(bytes.Length - at, random.OneOf(1, 11, 12, random.Between(1, 5000)));
                verifier.Add(bytes.AsSpan(at, count));
            }
        }
        catch (InvalidDataException)
        {
            SnapshotAssert.Holds(flaws is [OtherVersion], "the verifier refuses only a snapshot of another version");
            return;
        }

        verifier.Complete();
        SnapshotAssert.Holds(reported.SequenceEqual(chunks), "the verifier tells each chunk");
        bool isSame = verifier.Damage.Count == flaws.Count
            && flaws.Zip(verifier.Damage).All(pair => pair.Second.Contains(pair.First, StringComparison.Ordinal));
        if (!isSame) SnapshotAssert.Same(string.Join("; ", verifier.Damage), string.Join("; ", flaws), "what the verifier says");
        SnapshotAssert.Same(verifier.IsWhole, flaws.Count == 0, "whether a snapshot verifies");
    }

    /// <returns>A fragment of the message for the flaw after which nothing can be read, or null if there is no such flaw.</returns>
    private static string? Read(ReadOnlySpan<byte> bytes, List<SnapshotChunkFound> chunks, List<string> flaws)
    {
        const string noSnapshot = "is not a DEngine snapshot";
        if (bytes.Length < SnapshotImage.HeaderBytes || !bytes.StartsWith("ENGSNAP1"u8)) return noSnapshot;
        uint previous = BitConverter.ToUInt32(bytes[32..]);
        if (Crc32C.Compute(bytes[..32]) != previous) return noSnapshot;
        if (bytes[8] != 2 || BitConverter.ToUInt16(bytes[12..]) > FeatureLevel.Newest.Value) return OtherVersion;
        if (BitConverter.ToInt64(bytes[16..]) == 0) return noSnapshot;
        for (int at = SnapshotImage.HeaderBytes; bytes.Length - at >= SnapshotImage.ChunkHeaderBytes;)
        {
            ReadOnlySpan<byte> rest = bytes[at..];
            uint length = BitConverter.ToUInt32(rest);
            if (length > 64 << 20) return "the rest is unreadable";
            if (length > rest.Length - SnapshotImage.ChunkHeaderBytes) break;
            ReadOnlySpan<byte> payload = rest.Slice(SnapshotImage.ChunkHeaderBytes, (int)length);
            uint stored = BitConverter.ToUInt32(rest[8..]);
            bool isSound = Crc32C.Compute(payload, Crc32C.Compute(rest[..8], previous)) == stored;
            chunks.Add(new SnapshotChunkFound(at, (SnapshotSection)rest[4], payload.Length, stored, isSound));
            (previous, at) = (stored, at + SnapshotImage.ChunkHeaderBytes + payload.Length);
            if (!isSound) flaws.Add("has a checksum mismatch");
            if (!isSound || rest[4] != SnapshotImage.End) continue;
            if (!payload.SequenceEqual(BitConverter.GetBytes(chunks.Count - 1L))) flaws.Add("end marker specifies");
            return at < bytes.Length ? "follows the end" : null;
        }

        return "is truncated";
    }
}
