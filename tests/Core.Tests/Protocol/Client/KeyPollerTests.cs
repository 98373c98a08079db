using DEngine.Protocol.Client;

namespace DEngine.Core.Tests.Client;

/// <summary>
/// The poller reads a leased key repeatedly to find out whether it still exists. The key under test was created at revision 40, and was last
/// known to exist at revision 50 and at 3 s. Its lease has a TTL of 10 s.
/// </summary>
public sealed class KeyPollerTests
{
    private readonly KeyPoller _poller = new(At(10), createRevision: 40, seenAt: 50, At(3));

    [Fact]
    public void A_key_is_given_up_one_TTL_after_its_last_confirmed_read_was_sent()
    {
        _poller.OnRead(sentAt: At(6), revision: 60, createRevision: 40);

        Assert.Equal(At(16), TimeOfGivingUp());
    }

    [Fact]
    public void A_response_from_before_the_key_was_seen_neither_ends_nor_confirms_it()
    {
        _poller.OnRead(sentAt: At(4), revision: 39, createRevision: 0);
        _poller.OnRead(sentAt: At(6), revision: 45, createRevision: 40);
        _poller.OnDeleted(revision: 39);

        Assert.Equal((false, At(13)), (_poller.IsGone, TimeOfGivingUp()));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(55)]
    public void A_key_that_is_absent_or_was_created_again_is_gone(long createRevision)
    {
        _poller.OnRead(sentAt: At(4), revision: 60, createRevision);

        Assert.True(_poller.IsGone);
    }

    private static TimeSpan At(double seconds) => TimeSpan.FromSeconds(seconds);

    private TimeSpan TimeOfGivingUp()
    {
        while (true)
        {
            TimeSpan now = _poller.NextDeadline;
            if (_poller.Tick(now) == PollStep.GiveUp) return now;
        }
    }
}
