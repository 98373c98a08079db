using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Snapshots;

namespace DEngine.Storage.Tests.Snapshots.Files;

/// <summary>Tests what is accepted in a snapshot file, and what is repaired (D5).</summary>
public sealed class SnapshotLoadingTests : SnapshotDirectory
{
    [Fact]
    public void An_intact_snapshot_is_read_and_not_modified()
    {
        SnapshotId saved = Save(10);
        var machine = new PieceCounter();
        Assert.Empty(Changes(() => Assert.Equal(saved, Files.Load(saved, Restore(machine)))));
        Assert.Equal((3, 0, 0), (machine.Pieces, Files.Repairs, Disk.OpenFiles));
    }

    [Fact]
    public void Repaired_bits_are_written_synced_and_counted()
    {
        SnapshotId saved = Save(10);
        foreach (int at in (int[])[0, 50, 136]) Disk.FlipBit(Name(10), at, 0);
        Assert.Equal("Write Write Write Sync", Changes(() => Files.Load(saved, Restore())));
        Assert.Equal(3, Files.Repairs);
        Assert.Equal(Encode(10, 3, out _), Disk.Peek(Name(10)));
    }

    [Theory]
    [InlineData(10, 0, 0)]
    [InlineData(10, 35, 0)]
    [InlineData(10, 336, 336)]
    [InlineData(10, 355, 336)]
    [InlineData(11, 356, 356)]
    public void A_snapshot_that_is_truncated_or_has_the_name_of_another_is_corrupted(long index, int length, int offset)
    {
        Put(Name(10), Encode(index, 3, out _)[..length]);
        var corruption = Assert.Throws<StorageDamagedException>(() => Files.Load(Files.Open(), Restore()));
        Assert.StartsWith($"{Name(10)} is corrupted at offset {offset}:", corruption.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, 1, null)]
    [InlineData(true, 1, null)]
    [InlineData(false, 2, typeof(InvalidDataException))]
    [InlineData(true, 2, typeof(StorageDamagedException))]
    public void A_wrong_digest_is_corruption_only_after_a_guessed_repair_and_a_correct_one_confirms_the_repair(bool isFlipped, byte digest, Type? failure)
    {
        byte[] content = [.. new byte[8], digest, .. new byte[23]];
        Put(Name(10), Encode(At(10), [(SnapshotSection.State, new byte[5000]), (SnapshotSection.State, [1]), (SnapshotSection.Digest, content)], out _));
        if (isFlipped) Disk.FlipBit(Name(10), 100, 0);
        Assert.Equal(failure, Record.Exception(() => Files.Load(Files.Open(), Restore()))?.GetType());
    }

    [Theory]
    [InlineData(SnapshotSection.Sessions, false, 4096, true)]
    [InlineData(SnapshotSection.Sessions, false, 4097, false)]
    [InlineData(SnapshotSection.State, false, 4097, true)]
    [InlineData(SnapshotSection.State, true, 4096, true)]
    [InlineData(SnapshotSection.State, true, 4097, false)]
    internal void A_chunk_above_4096_bytes_is_repaired_only_if_it_belongs_to_the_store(SnapshotSection section, bool isNamed, int chunkBytes, bool isRight)
    {
        byte[] piece = new byte[chunkBytes - SnapshotFormat.ChunkHeaderBytes];
        if (isNamed) MachineName.ToPrefix("a").CopyTo(piece, 0);
        byte[] bytes = Encode(At(10), [(section, piece)], out _);
        bytes[100] ^= 1;
        Assert.Equal(isRight, ReadAll(bytes, mayRepair: true).IsComplete);
    }

    [Theory]
    [InlineData(20, 0)]
    [InlineData(36, 36)]
    [InlineData(39, 36)]
    [InlineData(44, 36)]
    [InlineData(150, 136)]
    public void A_reader_that_may_not_repair_stops_before_a_flipped_bit(int at, long sound)
    {
        byte[] bytes = Encode(10, 3, out _);
        bytes[at] ^= 0x80;
        SnapshotReader reader = ReadAll(bytes);
        Assert.Equal((sound, false, 0), (reader.VerifiedBytes, reader.IsComplete, reader.Repairs.Count));
        Assert.True(ReadAll(bytes, mayRepair: true).IsComplete);
    }

    [Theory]
    [InlineData(1, 8, true)]
    [InlineData(2, 8, false)]
    [InlineData(1, 9, false)]
    [InlineData(1, 4, false)]
    public void An_end_marker_is_accepted_only_if_it_has_the_number_of_preceding_chunks(byte count, int length, bool isWhole)
    {
        byte[] bytes = Encode(At(10), [(SnapshotSection.State, []), (SnapshotSection.End, [count, .. new byte[length - 1]])], out _, hasEnd: false);
        SnapshotReader reader = ReadAll(bytes);
        Assert.Equal((isWhole, isWhole ? bytes.Length : 48), (reader.IsComplete, reader.VerifiedBytes));
    }

    [Fact]
    public void No_chunk_is_read_after_the_end_marker_or_without_a_header()
    {
        byte[] bytes = Encode(At(10), [(SnapshotSection.End, new byte[8]), (SnapshotSection.State, [1])], out _);
        Assert.Equal(56, ReadAll(bytes).VerifiedBytes);
        byte[] chunk = new byte[100];
        SnapshotFormat.WriteChunkHeader(chunk, SnapshotSection.State, previous: 0);
        Assert.Equal(0, ReadAll(chunk).VerifiedBytes);
    }

    [Fact]
    public void A_chunk_whose_length_exceeds_the_file_is_not_read()
    {
        byte[] bytes = Encode(10, 3, out _);
        bytes[38] = 1;
        Assert.Equal(36, ReadAll(bytes).VerifiedBytes);
        Assert.InRange(BytesRead, 0, bytes.Length);
    }

    [Fact]
    public void A_reader_that_rewinds_forgets_everything_that_it_has_read()
    {
        Put(Name(10), Encode(At(10), [(SnapshotSection.State, new byte[5000])], out _));
        Disk.FlipBit(Name(10), 100, 0);
        using IDiskFile file = Disk.Open(Name(10));
        SnapshotReader reader = SnapshotReader.Open(file, mayRepair: true);
        Assert.True(reader.TryRead(out _, out _) && !reader.TryRead(out _, out _) && reader is { IsComplete: true, NeedsDigest: true, Repairs.Count: 1 });
        file.Write(0, new byte[36]);
        reader.Rewind();
        Assert.Equal((default, LogPosition.Origin, false, 0), (reader.Mark, reader.Last, reader.NeedsDigest, reader.Repairs.Count));
    }

    [Theory]
    [InlineData(35, 1)]
    [InlineData(36, 0)]
    [InlineData(36, 3)]
    public void A_header_without_exactly_one_flipped_bit_is_left_unchanged(int length, byte flipped)
    {
        byte[] header = Encode(10, 0, out _)[..length];
        header[20] ^= flipped;
        byte[] before = [.. header];
        Assert.False(SnapshotRepair.TryRepairHeader(header, out _, out _, out int at));
        Assert.Equal(-1, at);
        Assert.Equal(before, header);
    }

    [Theory]
    [InlineData(100)]
    [InlineData(100_000)]
    public void The_verifier_accepts_long_chunks_in_pieces_of_any_size(int pieceBytes)
    {
        var verifier = new SnapshotVerifier();
        foreach (byte[] piece in Encode(At(10), [(SnapshotSection.State, new byte[20_000])], out _).Chunk(pieceBytes)) verifier.Add(piece);
        verifier.Complete();
        Assert.Equal((true, 2, 20_068), (verifier.IsWhole, verifier.Chunks, verifier.Bytes));
    }

    [Fact]
    public void The_verifier_reports_an_invalid_beginning_or_end_of_a_snapshot()
    {
        byte[] bytes = Encode(10, 1, out _);
        Assert.StartsWith("The file is not a DEngine snapshot", Assert.Single(CorruptionsIn(bytes[..35])), StringComparison.Ordinal);
        Assert.StartsWith(
            "The file is not a DEngine snapshot", Assert.Single(CorruptionsIn(Encode(LogPosition.Origin, [], out _)[..36], bytes)), StringComparison.Ordinal);
        Assert.Equal(["The snapshot is truncated: it ends 0 bytes after offset 136"], CorruptionsIn(bytes[..136]));
        Assert.Equal(["The snapshot is truncated: it ends 4 bytes after offset 136"], CorruptionsIn(bytes[..140]));
        bytes[^1] ^= 1;
        Assert.Equal(
            ["The chunk at offset 136 (end, 8 bytes) has a checksum mismatch", "The snapshot is truncated: it ends 0 bytes after offset 156"],
            CorruptionsIn(bytes));
    }

    private static IReadOnlyList<string> CorruptionsIn(params byte[][] pieces)
    {
        var verifier = new SnapshotVerifier();
        foreach (byte[] piece in pieces) verifier.Add(piece);
        verifier.Complete();
        return verifier.Damage;
    }

    /// <summary>Stores the bytes and reads them, with more attempts than there are chunks.</summary>
    private SnapshotReader ReadAll(byte[] bytes, bool mayRepair = false)
    {
        Put(Name(10), bytes);
        using IDiskFile file = Disk.Open(Name(10));
        SnapshotReader reader = SnapshotReader.Open(file, mayRepair);
        for (int i = 0; i < 6; i++) reader.TryRead(out _, out _);
        return reader;
    }
}
