using DEngine.Core.Replication;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Replication;

public sealed class SnapshotSenderTests
{
    private static readonly SnapshotPolicy Policy = new() { ChunkBytes = 10, WindowBytes = 25, BytesPerSecondMax = 0 };

    private readonly SnapshotTransfer _transfer = new(new SnapshotId(new LogPosition(1, 50), Bytes: 42, 1));

    [Fact]
    public void The_peer_is_asked_first_and_nothing_more_is_read_until_it_responds()
    {
        var sender = new SnapshotSender(Policy);
        Assert.Equal([(0, 0)], Read(sender, At(0)));
        _transfer.OnProgress(0, At(1));
        Assert.Equal([(0, 10), (10, 10), (20, 10)], Read(sender, At(1)));
    }

    [Fact]
    public void The_last_part_is_as_long_as_what_is_left()
    {
        var sender = new SnapshotSender(Policy);
        Read(sender, At(0));
        _transfer.OnProgress(35, At(1));
        Assert.Equal([(35, 7)], Read(sender, At(1)));
        Assert.Null(sender.NextBytesAt(_transfer));
    }

    [Fact]
    public void A_rate_limit_spreads_the_parts_over_time()
    {
        var sender = new SnapshotSender(Policy with { BytesPerSecondMax = 1000 });
        Read(sender, At(0));
        _transfer.OnProgress(0, At(1));
        Assert.Equal([(0, 10)], Read(sender, At(1)));
        Assert.Equal(At(11), sender.NextBytesAt(_transfer));
        Assert.Empty(Read(sender, At(10)));
        Assert.Equal([(10, 10)], Read(sender, At(11)));
    }

    [Fact]
    public void A_hanging_read_is_timed_from_the_last_progress_of_the_disk()
    {
        var sender = new SnapshotSender(Policy);
        Assert.Null(sender.ReadingSince);
        Read(sender, At(3));
        Assert.Equal(At(3), sender.ReadingSince);
        _transfer.OnProgress(0, At(4));
        Read(sender, At(4));
        Assert.Equal((4, At(3)), (sender.PendingReads, sender.ReadingSince));
        sender.EndRead(At(6));
        Assert.Equal(At(6), sender.ReadingSince);
        for (int i = 0; i < 3; i++) sender.EndRead(At(7));
        Assert.Null(sender.ReadingSince);
    }

    private static TimeSpan At(int milliseconds) => TimeSpan.FromMilliseconds(milliseconds);

    private List<(long Offset, int Length)> Read(SnapshotSender sender, TimeSpan now)
    {
        List<(long, int)> read = [];
        while (sender.TryBeginRead(_transfer, now, out long offset, out int length)) read.Add((offset, length));
        return read;
    }
}
