using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Snapshots.Files;

/// <summary>Tests how much of a snapshot is verified for a read, and when it is verified again (Y4).</summary>
public sealed class SnapshotSendingTests : SnapshotDirectory
{
    private readonly SnapshotId _older;
    private readonly SnapshotId _newer;

    public SnapshotSendingTests() => (_older, _newer) = (Save(10), Save(20, chunks: 30));

    [Theory]
    [InlineData(3000, 56)]
    [InlineData(3056, 0)]
    public void A_read_past_the_end_returns_fewer_bytes_and_is_not_corruption(long offset, int count)
    {
        Read(_newer, 0, 3000);
        Assert.Equal(count, Read(_newer, offset, 100));
    }

    [Fact]
    public void A_read_checks_the_chunks_that_it_touches_and_no_more()
    {
        Disk.FlipBit(Name(20), 200, 0);
        Assert.Equal(136, Read(_newer, 0, 136));
        AssertCorrupted(136, () => Read(_newer, 136, 1));
    }

    [Fact]
    public void A_sequential_read_neither_reads_ahead_nor_rereads()
    {
        Read(_newer, 0, 536);
        BytesRead = 0;
        Read(_newer, 536, 100);
        Assert.InRange(BytesRead, 200, 299);
    }

    [Theory]
    [InlineData(20, 0)]
    [InlineData(50, 36)]
    public void A_read_at_offset_zero_checks_the_snapshot_again(int flipped, long offset)
    {
        Read(_newer, 0, 536);
        Disk.FlipBit(Name(20), flipped, 0);
        AssertCorrupted(offset, () => Read(_newer, 0, 100));
    }

    [Theory]
    [InlineData(36 + Portion, 0)]
    [InlineData(37 + Portion, 1)]
    [InlineData(37 + (2 * Portion), 2)]
    public void Checking_more_than_one_portion_before_the_requested_bytes_takes_additional_calls(long offset, int calls)
    {
        for (int i = 0; i < calls; i++) Assert.Equal(ISnapshotStorage.ReadGoesOn, Read(_newer, offset, 10));
        Assert.Equal(10, Read(_newer, offset, 10));
    }

    [Theory]
    [InlineData(500, 500)]
    [InlineData(500, 136)]
    [InlineData(2500, 136)]
    public void A_read_that_fails_with_a_device_error_succeeds_later(long asked, long unreadable)
    {
        Fault = operation => operation.Kind == DiskOperationKind.Read && operation.Offset == unreadable ? DiskFaultKind.IoError : DiskFaultKind.None;
        Assert.Contains("could not be read", Assert.ThrowsAny<IOException>(() => Read(_newer, asked, 10)).Message, StringComparison.Ordinal);
        Fault = _ => DiskFaultKind.None;
        Assert.Equal(10, Read(_newer, 500, 10));
    }

    [Fact]
    public void A_file_with_a_different_end_is_corrupted_unless_it_is_another_complete_snapshot()
    {
        Assert.Equal(0, Read(_newer with { Checksum = _newer.Checksum ^ 1 }, 0, 10));
        Disk.FlipBit(Name(20), _newer.Bytes - 10, 0);
        AssertCorrupted(0, () => Read(_newer, 0, 10));
    }

    [Fact]
    public void Only_one_file_is_open_whichever_snapshots_are_requested()
    {
        Assert.Equal((356, 500), (Read(_older, 0, 500), Read(_newer, 0, 500)));
        Assert.Equal(1, Disk.OpenFiles);
        Assert.Equal((0, 0), (Read(_newer with { Last = At(99) }, 0, 10), Disk.OpenFiles));
        Assert.Equal(10, Read(_newer, 500, 10));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_checked_offset_of_a_snapshot_survives_a_read_or_the_removal_of_another(bool isRemoved)
    {
        Read(_newer, 0, 3000);
        if (isRemoved) Files.Remove(_older);
        else Read(_older, 0, 10);
        Assert.Equal(56, Read(_newer, 3000, 100));
    }

    [Fact]
    public void A_header_that_is_corrupted_while_another_snapshot_is_read_is_detected()
    {
        Read(_newer, 0, 500);
        Read(_older, 0, 10);
        Disk.FlipBit(Name(20), 20, 0);
        AssertCorrupted(0, () => Read(_newer, 500, 10));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_snapshot_that_is_written_again_is_checked_from_its_beginning(bool wasOpen)
    {
        Read(_newer, 0, 500);
        if (!wasOpen) Read(_older, 0, 10);
        Assert.Equal(_newer, Save(20, chunks: 30));
        Disk.FlipBit(Name(20), 50, 0);
        AssertCorrupted(36, () => Read(_newer, 500, 10));
    }

    private int Read(SnapshotId snapshot, long offset, int length) => Files.Read(snapshot, offset, new byte[length]);

    private void AssertCorrupted(long offset, Action read)
    {
        var corruption = Assert.Throws<StorageDamagedException>(read);
        Assert.StartsWith($"{Name(20)} is corrupted at offset {offset}: the newest", corruption.Message, StringComparison.Ordinal);
        Assert.Equal((0, 0), (Read(_newer, 0, 10), Disk.OpenFiles));
    }
}
