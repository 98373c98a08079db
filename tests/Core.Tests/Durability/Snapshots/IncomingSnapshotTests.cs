using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Snapshots;

public sealed class IncomingSnapshotTests
{
    private static readonly SnapshotId Older = new(new LogPosition(1, 10), 100, 1), Newer = new(new LogPosition(1, 20), 100, 1);

    private readonly IncomingSnapshot _incoming = new();

    [Fact]
    public void A_late_copy_does_not_push_out_a_newer_snapshot()
    {
        Assert.True(_incoming.TryReceive(Older, term: 2));
        Assert.True(_incoming.TryReceive(Newer, term: 2));
        Assert.False(_incoming.TryReceive(Older, term: 2));
        Assert.True(_incoming.IsFrom(2, Newer));
    }

    [Fact]
    public void A_new_leader_may_send_an_older_snapshot()
    {
        Assert.True(_incoming.TryReceive(Newer, term: 2));
        Assert.True(_incoming.TryReceive(Older, term: 3));
        Assert.True(_incoming.IsFrom(3, Older));
        Assert.False(_incoming.IsFrom(2, Older));
        Assert.False(_incoming.IsFrom(3, Newer));
    }
}
