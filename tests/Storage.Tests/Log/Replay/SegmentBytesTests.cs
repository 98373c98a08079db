using System.Buffers.Binary;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Storage.Wal.Recovery;

namespace DEngine.Storage.Tests.Wal.Replay;

/// <summary>Tests reading, repairing and scanning the bytes of one segment.</summary>
public sealed class SegmentBytesTests
{
    private const uint Chain = 77;

    [Theory]
    [InlineData(512, 464, true, false, "Bit")]
    [InlineData(512, 464, true, true, "Bit")]
    [InlineData(512, 472, true, false, "Unknown")]
    [InlineData(512, 472, true, true, "BitOrTorn")]
    [InlineData(512, 472, false, false, "Bit")]
    [InlineData(512, 472, false, true, "Bit")]
    public void A_record_can_be_torn_only_if_it_crosses_a_sector_and_may_be_unsynced(int at, int payload, bool mayBeTorn, bool isRecycled, string found)
    {
        using var file = new Bytes(2048);
        file.Put(at, new byte[payload]);
        file.Content[at + 16] ^= 4;
        Assert.Equal(found, Examine(file, Place(at) with { MayBeTorn = mayBeTorn, IsRecycled = isRecycled }).ToString());
    }

    [Fact]
    public void A_record_that_ends_at_a_sector_boundary_is_not_considered_torn_because_the_next_sector_is_empty()
    {
        using var file = new Bytes(2048);
        file.Put(512, [.. Enumerable.Repeat((byte)9, 1024 - RecordHeader.Bytes)]);
        file.Content[600] ^= 4;
        Assert.Equal(RecordCorruption.Bit, Examine(file, Place(512) with { MayBeTorn = true }));
    }

    [Fact]
    public void Any_flipped_bit_in_a_record_is_repaired()
    {
        using var file = new Bytes(1024);
        int total = file.Put(512, [1, 2, 3]);
        byte[] written = file.Content[512..(512 + total)];
        for (int bit = 0; bit < total * 8; bit++)
        {
            int at = 512 + (bit / 8);
            file.Content[at] ^= (byte)(1 << (bit % 8));
            RecordCorruption found = RecordRepair.Examine(new SegmentReader(file, 1024), Place(512), out byte[] record, out ByteRepair repair);
            file.Content[at] = written[bit / 8];
            Assert.Equal((RecordCorruption.Bit, new ByteRepair(1, at, written[bit / 8])), (found, repair));
            Assert.Equal(written, record);
        }
    }

    [Fact]
    public void A_record_is_repaired_only_if_it_fits_its_region_and_the_size_limit_and_continues_the_chain()
    {
        using var file = new Bytes(1024);
        int total = file.Put(512, [1, 2, 3]);
        RecordLocation place = Place(512) with { End = 512 + total, RepairBytesMax = total };
        Assert.Equal(RecordCorruption.Unknown, Examine(file, place));
        file.Content[530] ^= 1;
        Assert.Equal(RecordCorruption.Bit, Examine(file, place));
        Assert.Equal(RecordCorruption.Unknown, Examine(file, place with { End = place.End - 1 }));
        Assert.Equal(RecordCorruption.Unknown, Examine(file, place with { RepairBytesMax = total - 1 }));
        Assert.Equal(RecordCorruption.Unknown, Examine(file, place with { Chain = Chain + 1 }));
        Assert.Equal(RecordCorruption.Unknown, Examine(file, Place(1016)));
    }

    [Fact]
    public void A_bit_flip_that_matches_the_checksum_is_not_accepted_if_it_changes_the_length_of_the_record()
    {
        using var file = new Bytes(1024);
        Span<byte> record = file.Content.AsSpan(512, file.Put(512, new byte[8]));
        record[8] ^= 16;
        BinaryPrimitives.WriteUInt32LittleEndian(record, RecordHeader.ChecksumOf(record, LogAddress.At(1, 512)));
        record[8] ^= 16;
        Assert.Equal(RecordCorruption.Unknown, Examine(file, Place(512)));
    }

    [Fact]
    public void A_position_without_a_record_mark_costs_one_read()
    {
        using var file = new Bytes(2048);
        Assert.Equal(RecordCorruption.Unknown, RecordRepair.Examine(new SegmentReader(file, 32), Place(512), out _, out _));
        Assert.Equal([RecordHeader.Bytes], file.Reads);
    }

    [Fact]
    public void A_record_is_read_only_if_it_ends_before_the_limit()
    {
        using var file = new Bytes(1024);
        int total = file.Put(512, [1, 2, 3]);
        var reader = new SegmentReader(file, 1024);
        Assert.False(reader.TryReadRecord(LogAddress.At(1, 512), 512 + total - 1, out _, out _));
        Assert.True(reader.TryReadRecord(LogAddress.At(1, 512), 512 + total, out _, out ReadOnlySpan<byte> payload));
        Assert.Equal([1, 2, 3], payload.ToArray());
    }

    [Fact]
    public void The_read_window_doubles_up_to_its_limit_and_its_content_is_not_read_again()
    {
        using var file = new Bytes(1024);
        var reader = new SegmentReader(file, 256);
        for (int offset = 0; offset < 1024; offset += 8)
        {
            Assert.Equal(8, reader.Read(offset, 8).Length);
            Assert.Equal(8, reader.Read(offset, 8).Length);
        }

        Assert.Equal([8, 16, 32, 64, 128, 256, 256, 256, 8], file.Reads);
    }

    [Theory]
    [InlineData(256, true)]
    [InlineData(264, false)]
    public void The_next_reader_reuses_the_window_unless_it_has_outgrown_the_limit(int bytes, bool isHandedOn)
    {
        using var file = new Bytes(1024);
        var before = new SegmentReader(file, 256);
        ReadOnlySpan<byte> window = before.Read(0, bytes);
        Assert.Equal(isHandedOn, window.Overlaps(new SegmentReader(file, 256, before).Read(0, 256)));
    }

    [Theory]
    [InlineData(1016, false, 1024)]
    [InlineData(603, false, 608)]
    [InlineData(603, true, 512)]
    public void A_torn_end_extends_to_the_last_nonzero_word_unless_the_file_is_recycled(int at, bool isRecycled, long tornEnd)
    {
        using var file = new Bytes(1024);
        file.Content[at] = 1;
        Assert.Equal(new TailScan(false, 0, 0, tornEnd, false), TailScan.Run(new SegmentReader(file, 1024), LogAddress.At(1, 512), isRecycled));
    }

    [Theory]
    [InlineData(512, false)]
    [InlineData(520, true)]
    public void A_record_after_a_bad_region_proves_corruption_only_if_that_region_had_been_synced(long syncedThrough, bool provesCorruption)
    {
        using var file = new Bytes(1024);
        file.Put(640, [], syncedThrough);
        file.Put(800, [], syncedThrough);
        TailScan expected = provesCorruption ? new(true, 640, 5, 848, true) : new(false, 0, 0, 848, true);
        Assert.Equal(expected, TailScan.Run(new SegmentReader(file, 1024), LogAddress.At(1, 512), isRecycled: true));
    }

    private static RecordLocation Place(long offset) => new(LogAddress.At(1, offset), 2048, Chain, MayBeTorn: false, IsRecycled: false, 4096);

    private static RecordCorruption Examine(Bytes file, RecordLocation place) => RecordRepair.Examine(new SegmentReader(file, 1024), place, out _, out _);

    /// <summary>A read-only file that records the size of each read.</summary>
    private sealed class Bytes(int length) : IDiskFile
    {
        public byte[] Content { get; } = new byte[length];

        public List<int> Reads { get; } = [];

        public long Length => Content.Length;

        public int Put(int offset, byte[] payload, long syncedThrough = 512)
        {
            var header = new RecordHeader(0, Chain, payload.Length, RecordKind.Entry, 0, 5, 1, LogAddress.At(1, syncedThrough).Packed);
            header.Write(Content.AsSpan(offset), payload, LogAddress.At(1, offset));
            return (int)header.Total;
        }

        public int Read(long offset, Span<byte> buffer)
        {
            Reads.Add(buffer.Length);
            Content.AsSpan((int)offset, buffer.Length).CopyTo(buffer);
            return buffer.Length;
        }

        public void Write(long offset, ReadOnlySpan<byte> bytes) => throw new InvalidOperationException("it is only read");

        public void SetLength(long length) => throw new InvalidOperationException("it is only read");

        public void Sync() => throw new InvalidOperationException("it is only read");

        public void Dispose()
        {
        }
    }
}
