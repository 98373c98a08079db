namespace DEngine.Network.Tests;

public sealed class ThrottleTests
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    [Fact]
    public void A_later_fault_from_the_same_source_is_reported_with_the_number_of_suppressed_ones()
    {
        var throttle = new Throttle<string>(Minute);
        Assert.True(throttle.IsDue("a", default, out int more));
        Assert.Equal(0, more);
        Assert.False(throttle.IsDue("a", Minute / 3, out _));
        Assert.False(throttle.IsDue("a", Minute / 2, out _));
        Assert.True(throttle.IsDue("b", Minute / 2, out _));
        Assert.True(throttle.IsDue("a", Minute, out more));
        Assert.Equal(2, more);
        Assert.False(throttle.IsDue("a", Minute * 1.5, out _));
        Assert.True(throttle.IsDue("a", Minute * 2, out more));
        Assert.Equal(1, more);
    }

    [Fact]
    public void The_throttle_remembers_no_more_keys_than_its_limit()
    {
        var throttle = new Throttle<int>(Minute, keysMax: 3);
        for (int key = 0; key < 3; key++) Assert.True(throttle.IsDue(key, default, out _));
        Assert.False(throttle.IsDue(0, default, out _));
        Assert.True(throttle.IsDue(3, default, out _));
        Assert.True(throttle.IsDue(0, default, out _));
    }
}
