using DEngine.Core.StateMachine.Sessions;

namespace DEngine.Core.Tests.StateMachine.Sessions;

/// <summary>With at most four sequences in flight, every fourth has the same slot.</summary>
public sealed class RememberedRepliesTests
{
    private readonly RememberedReplies _replies = new(window: 8);

    [Theory]
    [InlineData(5UL, 4UL, false)]
    [InlineData(5UL, 5UL, true)]
    [InlineData(5UL, 12UL, true)]
    [InlineData(5UL, 13UL, false)]
    [InlineData(ulong.MaxValue, 1UL, false)]
    public void The_window_begins_at_the_first_unacknowledged_sequence_and_does_not_wrap_around(ulong acknowledgedBelow, ulong sequence, bool fits)
    {
        _replies.Acknowledge(acknowledgedBelow);
        Assert.Equal(fits, _replies.Fits(sequence));
    }

    [Fact]
    public void A_stale_acknowledgement_may_arrive_while_a_capture_holds_the_replies()
    {
        _replies.Acknowledge(5);
        _replies.IsCaptured = true;
        _replies.Acknowledge(5);
        _replies.Acknowledge(4);
        Assert.Equal(5UL, _replies.AcknowledgedBelow);
    }

    [Theory]
    [InlineData(64, true)]
    [InlineData(65, false)]
    public void Only_the_memory_of_a_short_reply_is_kept_for_the_next(int length, bool isKept) =>
        Assert.Equal(isKept, Remember(_replies, 4, length).Overlaps(RememberAlone(_replies, 8, length)));

    [Fact]
    public void A_copy_writes_over_its_own_replies_and_never_over_those_of_the_original()
    {
        ReadOnlySpan<byte> unused = Remember(_replies, 1, 8);
        ReadOnlySpan<byte> shared = RememberAlone(_replies, 2, 8);
        RememberedReplies copy = _replies.CopyForChange();
        ReadOnlySpan<byte> first = RememberAlone(copy, 5, 8), second = RememberAlone(copy, 6, 8);
        Assert.False(first.Overlaps(unused) || second.Overlaps(shared));
        Assert.True(first.Overlaps(RememberAlone(copy, 9, 8)) && second.Overlaps(RememberAlone(copy, 10, 8)));
    }

    private static ReadOnlySpan<byte> RememberAlone(RememberedReplies replies, ulong sequence, int length)
    {
        replies.Acknowledge(sequence);
        return Remember(replies, sequence, length);
    }

    private static ReadOnlySpan<byte> Remember(RememberedReplies replies, ulong sequence, int length)
    {
        replies.Remember(sequence, default, new byte[length]);
        Assert.True(replies.TryGet(sequence, out _, out ReadOnlySpan<byte> reply));
        return reply;
    }
}
