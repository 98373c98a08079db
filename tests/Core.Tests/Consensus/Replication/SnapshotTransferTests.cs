using DEngine.Core.Replication;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using static DEngine.Core.Tests.Raft.Decisions.ScriptedRaft;

namespace DEngine.Core.Tests.Replication;

/// <summary>Covers where a transfer resumes, and when it asks the peer for its progress again.</summary>
public sealed class SnapshotTransferTests
{
    private static readonly TimeSpan SilenceTimeout = Ms(100);

    private readonly SnapshotTransfer _transfer = new(new SnapshotId(At(1, 9), 1000, 1));

    public SnapshotTransferTests() => _transfer.OnAsked(Ms(1000));

    [Fact]
    public void A_repeated_progress_report_resends_the_bytes_in_flight_once()
    {
        Send(confirmed: 100, bytes: 200);
        _transfer.OnProgress(100, Ms(1000));
        Assert.Equal(100, _transfer.Next);
        _transfer.OnSent(200);
        _transfer.OnProgress(100, Ms(1000));
        Assert.Equal(300, _transfer.Next);
    }

    [Fact]
    public void A_repeated_progress_report_with_nothing_in_flight_does_not_use_up_the_resend()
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
    public void An_unsolicited_progress_report_only_moves_a_transfer_forward(long news, long confirmed, long next)
    {
        Send(confirmed: 100, bytes: 200);
        _transfer.OnProgress(news, Ms(1000));
        Assert.Equal((confirmed, next), (_transfer.Confirmed, _transfer.Next));
    }

    [Theory]
    [InlineData(50, 50)]
    [InlineData(100, 100)]
    [InlineData(200, 300)]
    public void After_a_progress_request_bytes_are_resent_only_if_the_peer_has_not_advanced(long report, long next)
    {
        Send(confirmed: 100, bytes: 200);
        AssertAsksAt(1100);
        _transfer.OnProgress(report, Ms(1100));
        Assert.Equal((report, next), (_transfer.Confirmed, _transfer.Next));
    }

    [Fact]
    public void Resent_bytes_that_are_lost_too_are_sent_again_after_the_next_progress_request()
    {
        Send(confirmed: 100, bytes: 200);
        Send(confirmed: 100, bytes: 200);
        AssertAsksAt(1100);
        _transfer.OnProgress(100, Ms(1100));
        Assert.Equal(100, _transfer.Next);
    }

    [Fact]
    public void A_peer_that_has_all_bytes_makes_progress_by_its_own_reports_and_not_by_responses()
    {
        _transfer.OnProgress(1000, Ms(1000));
        AssertAsksAt(1100);
        _transfer.OnProgress(1000, Ms(1100));
        Assert.Equal(0, _transfer.RestoreSteps);
        _transfer.OnProgress(1000, Ms(1100));
        Assert.Equal(1, _transfer.RestoreSteps);
    }

    [Fact]
    public void Each_progress_request_without_progress_doubles_the_wait_up_to_sixteen_times()
    {
        foreach (int ms in (int[])[1100, 1300, 1700, 2500, 4100, 5700]) AssertAsksAt(ms);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(100)]
    public void The_wait_is_short_again_after_the_first_response(long response)
    {
        AssertAsksAt(1100);
        _transfer.OnProgress(response, Ms(1150));
        AssertAsksAt(1250);
    }

    [Fact]
    public void A_repeated_progress_report_does_not_delay_the_next_progress_request()
    {
        _transfer.OnProgress(100, Ms(1000));
        _transfer.OnProgress(100, Ms(1050));
        AssertAsksAt(1100);
    }

    [Fact]
    public void The_wait_does_not_grow_until_the_progress_request_has_been_sent()
    {
        _transfer.AskIfSilent(Ms(1100), SilenceTimeout);
        _transfer.AskIfSilent(Ms(2000), SilenceTimeout);
        _transfer.OnAsked(Ms(2000));
        AssertAsksAt(2200);
    }

    [Fact]
    public void A_read_of_an_earlier_incarnation_does_not_hide_that_the_next_read_hangs()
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
        _transfer.AskIfSilent(Ms(ms) - OneTick, SilenceTimeout);
        Assert.False(_transfer.IsQuestionDue);
        _transfer.AskIfSilent(Ms(ms), SilenceTimeout);
        Assert.True(_transfer.IsQuestionDue);
        _transfer.OnAsked(Ms(ms));
    }
}
