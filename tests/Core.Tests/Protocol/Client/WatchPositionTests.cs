using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;

namespace DEngine.Core.Tests.Client;

public sealed class WatchPositionTests
{
    [Fact]
    public void A_watch_without_a_start_revision_gets_one_from_a_progress_notice_that_its_caller_does_not_see()
    {
        WatchPosition position = From(0);
        Assert.True(position.Next.Options.WithProgress);
        Assert.False(position.Advance(new WatchBatch(40, [])));
        Assert.Equal(41, position.Next.Options.FromRevision);
    }

    [Fact]
    public void Progress_never_moves_a_watch_back_before_its_start_revision()
    {
        WatchPosition position = From(100);
        position.Advance(new WatchBatch(40, []));
        Assert.Equal(100, position.Next.Options.FromRevision);
    }

    [Fact]
    public void In_the_middle_of_a_revision_a_progress_notice_does_not_move_the_position_and_is_not_shown()
    {
        WatchPosition position = From(1, withProgress: true);
        Assert.True(position.Advance(new WatchBatch(40, [default]) { Offset = 3 }));
        Assert.False(position.Advance(new WatchBatch(39, [])));
        Assert.False(position.Advance(new WatchBatch(40, []) { Offset = 3 }));
        Assert.Equal((40, 3), (position.Next.Options.FromRevision, position.Next.Offset));
        Assert.True(position.Advance(new WatchBatch(40, [default])));
        Assert.True(position.Advance(new WatchBatch(45, [])));
        Assert.Equal((46, 0), (position.Next.Options.FromRevision, position.Next.Offset));
    }

    [Fact]
    public void A_watch_belongs_to_the_first_history_that_has_been_formed()
    {
        WatchPosition position = From(1);
        var first = new HistoryId(0, 5, 6);
        Assert.True(position.Admits(HistoryId.None) && position.Admits(first) && position.Admits(HistoryId.None) && position.Admits(first));
        Assert.False(position.Admits(first with { Branch = 7 }));
        Assert.False(position.Admits(first with { Root = 7 }));
    }

    private static WatchPosition From(long revision, bool withProgress = false) =>
        new(new WatchRequest(KeyRange.All, new KeyWatchOptions { FromRevision = revision, WithProgress = withProgress }));
}
