using System.Buffers.Binary;
using DEngine.Core.Log;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;

namespace DEngine.Storage.Tests.Wal.Format;

/// <summary>Tests file names, headers and incarnations against docs/internals/wal-format.md.</summary>
public sealed class FormatPartsTests
{
    private static readonly LogAddress Start = LogAddress.At(1, 512);

    private static readonly SegmentHeader Header =
        new(2, 3, new HardState(4, new NodeId(5)), 6, 7, new LogIncarnation(8, RecoveryReason.Damaged), IsRecycled: true, new NodeIdentity(9), 10);

    [Theory]
    [InlineData("wal-000000000000001a.log", true, false, false)]
    [InlineData("wal-000000007fffffff.log", true, false, false)]
    [InlineData("wal-000000000000001a.again", false, true, true)]
    [InlineData("wal-000000000000001a.new", false, false, true)]
    [InlineData("wal-000000000000001a.old", false, false, true)]
    [InlineData("wal-000000000000001A.log", false, false, false)]
    [InlineData("wal-0000000000000000.log", false, false, false)]
    [InlineData("wal-0000000080000000.log", false, false, false)]
    [InlineData("wal-1.log", false, false, false)]
    [InlineData("wal-unsynced-lost", false, false, false)]
    [InlineData("log-000000000000001a.new", false, false, false)]
    public void Only_file_names_that_the_log_generates_are_recognized_as_its_own(string name, bool isSegment, bool isAgain, bool isLeftover) =>
        Assert.Equal(
            (isSegment, isAgain, isLeftover), (SegmentName.TryParse(name, out _), SegmentName.TryParseTemporary(name, out _), SegmentName.IsLeftover(name)));

    [Theory]
    [InlineData(RecoveryReason.None, 7, false, false, RecoveryReason.None)]
    [InlineData(RecoveryReason.None, 7, false, true, RecoveryReason.UnsyncedLost)]
    [InlineData(RecoveryReason.None, 6, false, false, RecoveryReason.UnsyncedLost)]
    [InlineData(RecoveryReason.None, 0, false, true, RecoveryReason.None)]
    [InlineData(RecoveryReason.None, 6, true, false, RecoveryReason.Damaged)]
    [InlineData(RecoveryReason.UnsyncedLost, 7, false, false, RecoveryReason.UnsyncedLost)]
    [InlineData(RecoveryReason.Damaged, 6, false, true, RecoveryReason.Damaged)]
    [InlineData(RecoveryReason.Superseded, 6, true, true, RecoveryReason.Superseded)]
    public void The_next_incarnation_gets_the_most_severe_recovery_reason(
        RecoveryReason before, long bootId, bool isCorrupted, bool hasFailed, RecoveryReason next)
    {
        var options = new WriteAheadLogOptions { AcknowledgesUnsynced = true, BootId = 7 };
        var incarnation = new LogIncarnation(bootId, before);
        Assert.Equal(new LogIncarnation(7, next), incarnation.Next(options, isCorrupted, hasFailed));
        Assert.Equal(new LogIncarnation(0, next), incarnation.Next(options with { AcknowledgesUnsynced = false }, isCorrupted, hasFailed));
    }

    [Fact]
    public void Headers_and_padding_contain_none_of_the_previous_bytes_of_the_buffer()
    {
        byte[] clean = new byte[SegmentHeader.Bytes];
        byte[] used = [.. Enumerable.Repeat((byte)0xFF, SegmentHeader.Bytes)];
        Header.Write(clean);
        Header.Write(used);
        Assert.Equal(clean, used);
        used.AsSpan().Fill(0xFF);
        new RecordHeader(0, 1, 3, RecordKind.Entry, 0, 1, 1, 0).Write(used, [1, 2, 3], Start);
        Assert.Equal([1, 2, 3, 0, 0, 0, 0, 0, 0xFF], used[48..57]);
    }

    [Fact]
    public void Any_flipped_bit_in_a_segment_header_is_repaired_and_a_short_header_is_rejected()
    {
        byte[] block = new byte[SegmentHeader.Bytes];
        Header.Write(block);
        Assert.False(SegmentHeader.TryRead(block.AsSpan(..^1), out _));
        Assert.False(SegmentHeader.TryRead([], out _));
        Assert.False(SegmentHeader.TryRepair(block.AsSpan(..^1), out _, out _));
        for (int bit = 0; bit < block.Length * 8; bit++)
        {
            block[bit / 8] ^= (byte)(1 << (bit % 8));
            Assert.False(SegmentHeader.TryRead(block, out _));
            Assert.True(SegmentHeader.TryRepair(block, out SegmentHeader header, out int at));
            Assert.Equal((Header, bit / 8), (header, at));
        }
    }

    [Theory]
    [InlineData(0, 0, false)]
    [InlineData(1, 0, true)]
    [InlineData(8, 0, true)]
    [InlineData(9, 0, false)]
    [InlineData(1, -1, false)]
    [InlineData(1, RecordHeader.PayloadBytesMax, true)]
    [InlineData(1, RecordHeader.PayloadBytesMax + 1, false)]
    public void A_record_header_needs_a_known_kind_and_a_valid_length(byte kind, int length, bool isHeader)
    {
        byte[] bytes = new byte[RecordHeader.Bytes];
        new RecordHeader(0, 1, 0, (RecordKind)kind, 0, 1, 1, 0).Write(bytes, default, Start);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(8), length);
        Assert.Equal(isHeader, RecordHeader.TryRead(bytes, 1, out _));
        Assert.False(RecordHeader.TryRead(bytes, 2, out _));
        Assert.False(RecordHeader.TryRead(bytes.AsSpan(..^1), 1, out _));
    }

    [Theory]
    [InlineData(4096, 4096, 4096)]
    [InlineData(4104, 4104, 5130)]
    [InlineData(8192, 8192, 8192)]
    [InlineData(8192, 48, 8192)]
    [InlineData(8200, 8200, 10250)]
    [InlineData(8200, 8192, 8192)]
    public void A_buffer_grows_only_when_it_must_and_shrinks_only_from_above_its_retained_size(long first, long second, int capacity)
    {
        var buffer = new RecordBuffer(8192);
        buffer.Begin(Start, 0, Start, first);
        buffer.Begin(Start, 0, Start, second);
        Assert.Equal(capacity, buffer.Capacity);
    }
}
