using System.Buffers;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Snapshots;

namespace DEngine.Storage.Tests.Snapshots;

/// <summary>A backup is verified while it is streamed, in pieces of any size.</summary>
public sealed class SnapshotVerifierTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(7)]
    [InlineData(100_000)]
    public void A_complete_snapshot_passes_verification_in_pieces_of_any_size(int pieceBytes)
    {
        byte[] bytes = Encode(out SnapshotId id);
        var offsets = new List<long>();
        SnapshotVerifier verifier = Check(bytes, pieceBytes, (in SnapshotChunkFound chunk, ReadOnlySpan<byte> _) => offsets.Add(chunk.Offset));
        Assert.Empty(verifier.Damage);
        Assert.True(verifier.IsWhole);
        Assert.Equal(id, verifier.Id);
        Assert.Equal([36, 36 + 12 + 3, 36 + 12 + 3 + 12 + 200, 36 + 12 + 3 + 12 + 200 + 12], offsets);
    }

    /// <summary>Flips one bit in each byte in turn.</summary>
    [Fact]
    public void A_change_in_any_byte_is_detected()
    {
        byte[] bytes = Encode(out _);
        for (int i = 0; i < bytes.Length; i++)
        {
            byte[] corrupted = [.. bytes];
            corrupted[i] ^= 0x10;
            SnapshotVerifier verifier;
            try
            {
                verifier = Check(corrupted, 50);
            }
            catch (InvalidDataException)
            {
                Assert.Fail($"byte {i} is taken for another version although its checksum is wrong");
                return;
            }

            Assert.False(verifier.IsWhole, $"byte {i}");
            Assert.NotEmpty(verifier.Damage);
        }
    }

    [Fact]
    public void A_corrupted_payload_is_reported_and_the_later_chunks_are_still_checked()
    {
        byte[] bytes = Encode(out _);
        bytes[36 + 12 + 1] ^= 1;
        var sound = new List<bool>();
        SnapshotVerifier verifier = Check(bytes, 64, (in SnapshotChunkFound chunk, ReadOnlySpan<byte> _) => sound.Add(chunk.IsSound));
        Assert.Equal([false, true, true, true], sound);
        Assert.Equal("The chunk at offset 36 (sessions, 3 bytes) has a checksum mismatch", Assert.Single(verifier.Damage));
    }

    [Fact]
    public void Missing_or_extra_bytes_at_the_end_are_corruption()
    {
        byte[] bytes = Encode(out _);
        for (int length = 0; length < bytes.Length; length++) Assert.False(Check(bytes[..length], 64).IsWhole, $"{length} bytes");
        Assert.False(Check([.. bytes, 0], 64).IsWhole);
        Assert.Contains("Unexpected data follows the end", Check([.. bytes, 0], 64).Damage[0], StringComparison.Ordinal);
        Assert.Contains(
            "not a DEngine snapshot", Check("this is a text of more than 36 bytes, and no snapshot"u8.ToArray(), 64).Damage[0], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0, "The file is not a DEngine snapshot")]
    [InlineData(36 + 3, "The chunk at offset 36 has an invalid length")]
    public void Nothing_more_is_reported_after_corruption_that_cannot_be_skipped(int at, string words)
    {
        byte[] bytes = Encode(out _);
        bytes[at] ^= 0x80;
        SnapshotVerifier verifier = Check(bytes, 64);
        Assert.StartsWith(words, Assert.Single(verifier.Damage), StringComparison.Ordinal);
        Assert.False(verifier.IsWhole);
    }

    [Theory]
    [InlineData(0, 8, 0)]
    [InlineData(2, 8, 2)]
    [InlineData(1, 4, -1)]
    public void An_intact_end_marker_with_the_wrong_chunk_count_is_corruption(byte count, int length, long reported)
    {
        var encoder = new SnapshotEncoder(new LogPosition(3, 17));
        var output = new ArrayBufferWriter<byte>();
        encoder.Begin(output);
        encoder.Write(output, SnapshotSection.State, [1, 2, 3]);
        encoder.Write(output, SnapshotSection.End, [count, .. new byte[length - 1]]);
        SnapshotVerifier verifier = Check(output.WrittenSpan.ToArray(), 64);
        Assert.Equal($"The snapshot's end marker specifies {reported} chunks, but there are 1", Assert.Single(verifier.Damage));
        Assert.False(verifier.IsWhole);
    }

    private static SnapshotVerifier Check(byte[] bytes, int pieceBytes, SnapshotChunkReader? onChunk = null)
    {
        var verifier = new SnapshotVerifier(onChunk);
        foreach (byte[] piece in bytes.Chunk(pieceBytes)) verifier.Add(piece);
        verifier.Complete();
        return verifier;
    }

    private static byte[] Encode(out SnapshotId id)
    {
        var encoder = new SnapshotEncoder(new LogPosition(3, 17));
        var output = new ArrayBufferWriter<byte>();
        encoder.Begin(output);
        encoder.Write(output, SnapshotSection.Sessions, [1, 2, 3]);
        encoder.Write(output, SnapshotSection.State, new byte[200]);
        encoder.Write(output, SnapshotSection.Digest, []);
        encoder.End(output);
        id = encoder.Id;
        Assert.Equal(output.WrittenCount, encoder.Bytes);
        return output.WrittenSpan.ToArray();
    }
}
