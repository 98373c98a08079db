using DEngine.Core.Nodes;

namespace DEngine.Core.Tests.Nodes;

public sealed class CommitTimerTests
{
    [Fact]
    public void An_entry_is_timed_until_it_is_applied_whatever_follows_it() =>
        Assert.Equal((1, 21), Time((0, 0, 0), (10, 1, 0), (20, 5, 0), (30, 9, 1), (40, 9, 9)));

    [Fact]
    public void An_entry_that_is_applied_immediately_takes_the_duration_of_its_pass() => Assert.Equal((2, 2), Time((0, 0, 0), (10, 1, 1), (500, 2, 2)));

    [Fact]
    public void Entries_that_are_in_the_log_at_startup_are_not_timed() => Assert.Equal((0, 0), Time((0, 7, 0), (900, 7, 7)));

    [Fact]
    public void A_truncated_entry_adds_no_time_to_its_successor() => Assert.Equal((1, 1), Time((0, 0, 0), (10, 5, 0), (20, 4, 4), (900, 5, 5)));

    /// <summary>Each pass takes a millisecond.</summary>
    private static (int Count, int Ms) Time(params (int AtMs, long Last, long Applied)[] passes)
    {
        CommitTimer timer = new();
        foreach ((int atMs, long last, long applied) in passes)
        {
            if (timer.OnPass(TimeSpan.FromMilliseconds(atMs), last, applied)) timer.Stop(TimeSpan.FromMilliseconds(atMs + 1));
        }

        return ((int)timer.Count, (int)timer.Total.TotalMilliseconds);
    }
}
