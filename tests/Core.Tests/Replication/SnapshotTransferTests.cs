using DEngine.Core.Replication;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using static DEngine.Core.Tests.Raft.Decisions.ScriptedRaft;

namespace DEngine.Core.Tests.Replication;

/// <summary>Where a transfer goes on, and when it asks the peer again.</summary>
public sealed class SnapshotTransferTests
{
    private static readonly TimeSpan Patience = Ms(100);

    private readonly SnapshotTransfer _transfer = new(new SnapshotId(At(1, 9), 1000, 1));

    public SnapshotTransferTests() => _transfer.OnAsked(Ms(1000));

    [Fact]
    public void The_same_news_again_repeats_what_is_on_its_way_once()
    {
        Send(confirmed: 100, bytes: 200);
        _transfer.OnProgress(100, Ms(1000));
        Assert.Equal(100, _transfer.Next);
        _transfer.OnSent(200);
        _transfer.OnProgress(100, Ms(1000));
        Assert.Equal(300, _transfer.Next);
    }

    [Fact]
    public void The_same_news_with_nothing_on_its_way_does_not_use_up_the_repetition()
    {
        _transfer.OnProgress(100, Ms(1000));
        Send(confirmed: 100, bytes: 200);
        _transfer.OnProgress(100, Ms(1000));
        Assert.Equal(100, _transfer.Next);
    }

    [Theory]
    [InlineData(50, 100, 300)]
    [InlineData(200, 200, 300)]
    [InlineData(400, 400, 400)]
    public void News_that_was_not_asked_for_only_moves_a_transfer_on(long news, long confirmed, long next)
    {
        Send(confirmed: 100, bytes: 200);
        _transfer.OnProgress(news, Ms(1000));
        Assert.Equal((confirmed, next), (_transfer.Confirmed, _transfer.Next));
    }

    [Theory]
    [InlineData(50)]
    [InlineData(100)]
    [InlineData(200)]
    public void The_answer_to_a_question_says_where_to_go_on(long answer)
    {
        Send(confirmed: 100, bytes: 200);
        AssertAsksAt(1100);
        _transfer.OnProgress(answer, Ms(1100));
        Assert.Equal((answer, answer, false), (_transfer.Confirmed, _transfer.Next, _transfer.IsAsking));
    }

    [Fact]
    public void Each_question_without_news_doubles_the_wait_up_to_sixteen_times()
    {
        foreach (int ms in (int[])[1100, 1300, 1700, 2500, 4100, 5700]) AssertAsksAt(ms);
    }

    [Theory]
    [InlineData(0, 1350)]
    [InlineData(100, 1250)]
    public void The_wait_begins_anew_with_an_answer_and_is_short_again_with_progress(long answer, int nextQuestionMs)
    {
        AssertAsksAt(1100);
        _transfer.OnProgress(answer, Ms(1150));
        AssertAsksAt(nextQuestionMs);
    }

    [Fact]
    public void Old_news_does_not_put_off_the_question()
    {
        _transfer.OnProgress(100, Ms(1000));
        _transfer.OnProgress(100, Ms(1050));
        AssertAsksAt(1100);
    }

    [Fact]
    public void The_wait_does_not_grow_while_the_question_has_not_left()
    {
        _transfer.AskIfSilent(Ms(1100), Patience);
        _transfer.AskIfSilent(Ms(2000), Patience);
        _transfer.OnAsked(Ms(2000));
        AssertAsksAt(2200);
    }

    [Fact]
    public void A_read_of_an_earlier_life_does_not_hide_that_the_next_one_hangs()
    {
        var sender = new SnapshotSender(new SnapshotPolicy());
        sender.EndRead(Ms(1));
        Assert.True(sender.TryBeginRead(new SnapshotTransfer(_transfer.Snapshot), Ms(2), out _, out _));
        Assert.Equal(Ms(2), sender.ReadingSince);
    }

    private void Send(long confirmed, int bytes)
    {
        _transfer.OnProgress(confirmed, Ms(1000));
        _transfer.OnSent(bytes);
    }

    private void AssertAsksAt(int ms)
    {
        _transfer.AskIfSilent(Ms(ms) - OneTick, Patience);
        Assert.False(_transfer.IsQuestionDue);
        _transfer.AskIfSilent(Ms(ms), Patience);
        Assert.True(_transfer is { IsQuestionDue: true, IsAsking: true });
        _transfer.OnAsked(Ms(ms));
    }
}
