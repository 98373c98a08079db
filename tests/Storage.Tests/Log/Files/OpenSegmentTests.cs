using DEngine.Core.Persistence;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Wal.Files;

/// <summary>Uses a segment of 16 KiB that is filled with zeros 4 KiB ahead. The last 768 bytes are reserved for control records.</summary>
public sealed class OpenSegmentTests : IDisposable
{
    private const string Erased = "write 1.log, sync 1.log";

    private readonly SimulatedDisk _disk = new();
    private readonly OpenSegment _segment;

    public OpenSegmentTests() => _segment = new SegmentFiles(_disk, LogHarness.Tiny with { SegmentBytes = 16384 })
        .Create(new SegmentHeader(1, 1, default, 0, 0, default, IsRecycled: false, default));

    [Fact]
    public void The_end_of_a_segment_is_reserved_for_control_records_and_an_empty_segment_accepts_any_size()
    {
        Assert.Equal((true, true), (_segment.HasSpaceFor(99_999), _segment.HasSpaceForControlRecord(99_999)));
        _segment.Append(Bytes(488));
        Assert.Equal((true, false), (_segment.HasSpaceFor(15_384 - 768), _segment.HasSpaceFor(15_385 - 768)));
        Assert.Equal((true, false), (_segment.HasSpaceForControlRecord(15_384), _segment.HasSpaceForControlRecord(15_385)));
    }

    [Fact]
    public void A_segment_that_one_write_has_enlarged_still_has_space_for_control_records()
    {
        _segment.Append(Bytes(20_000));
        Assert.Equal((true, false), (_segment.HasSpaceForControlRecord(768), _segment.HasSpaceForControlRecord(769)));
    }

    [Theory]
    [InlineData(4096 - 768, false, 4608)]
    [InlineData(4097 - 768, false, 4609 + 4096)]
    [InlineData(4096, true, 4608)]
    [InlineData(4097, true, 4609 + 4096)]
    [InlineData(14_000, false, 16384)]
    public void The_file_grows_only_when_its_zeros_are_used_up(int bytes, bool isControlRecord, int length)
    {
        _segment.Append(Bytes(bytes), isControlRecord);
        Assert.Equal(length, _disk.Peek(SegmentName.Of(1)).Length);
    }

    [Fact]
    public void In_a_recycled_file_no_append_ends_in_a_block_that_has_old_bytes()
    {
        var file = _disk.Create("old");
        file.Write(0, [.. Enumerable.Repeat((byte)0xFF, 15_000)]);
        using var recycled =
            new OpenSegment(file, _segment.Header with { IsRecycled = true }, end: 4000, zeroedThrough: 15_000, LogHarness.Tiny with { SegmentBytes = 16384 });

        foreach (int bytes in (int[])[200, 1000, 2992, 4200]) recycled.Append(Bytes(bytes));

        Assert.Equal([.. Enumerable.Repeat((byte)0xFF, 4000), .. Bytes(8392), .. new byte[15_000 - 12_392]], _disk.Peek("old"));
    }

    [Fact]
    public void A_failed_sync_is_fatal_even_if_it_was_part_of_erasing_a_rejected_write()
    {
        int count = 0;
        _ = new DiskJournal(_disk, _ => ++count == 2 ? DiskFault.None : new DiskFault(DiskFaultKind.Full));
        Assert.IsType<DiskFullException>(Assert.Throws<IOException>(() => _segment.Append(Bytes(100))).InnerException);
    }

    [Fact]
    public void The_remains_of_a_rejected_write_are_erased_durably_immediately_and_only_once()
    {
        int count = 0;
        var journal = new DiskJournal(_disk, _ => ++count == 1 ? new DiskFault(DiskFaultKind.Full, KeptBytes: 50) : DiskFault.None);
        Assert.Throws<DiskFullException>(() => _segment.Append(Bytes(100)));
        Assert.Equal((0, SegmentHeader.Bytes), (Written(), _segment.End.Offset));
        _segment.Sync();
        Assert.Equal($"write 1.log, {Erased}, sync 1.log", $"{journal}");
    }

    [Theory]
    [InlineData(true, $"{Erased}, write 1.log", 8)]
    [InlineData(false, $"{Erased}, sync 1.log", 0)]
    public void Remains_that_could_not_be_erased_immediately_are_erased_before_the_next_write_or_sync(bool isAppend, string changes, int written)
    {
        int count = 0;
        _disk.Faults = new DiskJournal(_disk, _ => new DiskFault(DiskFaultKind.Full, KeptBytes: ++count == 1 ? 50 : 0));
        Assert.Throws<DiskFullException>(() => _segment.Append(Bytes(100)));
        Assert.Equal(50, Written());
        var journal = new DiskJournal(_disk);
        if (isAppend) _segment.Append(Bytes(8));
        else _segment.Sync();
        Assert.Equal((changes, written), ($"{journal}", Written()));
    }

    public void Dispose()
    {
        _segment.Dispose();
        _disk.Dispose();
    }

    private static byte[] Bytes(int count) => [.. Enumerable.Repeat((byte)0xA7, count)];

    private int Written() => _disk.Peek(SegmentName.Of(1)).Skip(SegmentHeader.Bytes).Count(value => value != 0);
}
