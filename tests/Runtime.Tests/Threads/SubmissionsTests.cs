using DEngine.Runtime.Threads;

namespace DEngine.Runtime.Tests.Threads;

public sealed class SubmissionsTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly Submissions<int, ScriptedThreads> _submissions = new();

    [Fact]
    public void Queued_items_are_taken_once_in_order_and_without_a_wait()
    {
        ScriptedThreads.Script script = ScriptedThreads.Begin();
        for (int round = 0; round < 3; round++)
        {
            _submissions.Submit(round);
            _submissions.Submit(-round);
            Assert.Equal([round, -round], _submissions.Take(Times(Second), out bool isStopping));
            Assert.False(isStopping);
        }

        Assert.Empty(script.Waits);
        Assert.Equal(0, script.Wakes);
    }

    [Fact]
    public void A_waiting_worker_is_woken_once_however_many_items_arrive()
    {
        ScriptedThreads.Script script = ScriptedThreads.Begin();
        script.Meanwhile.Enqueue(() =>
        {
            _submissions.Submit(1);
            _submissions.Submit(2);
        });
        Assert.Equal([1, 2], _submissions.Take(Times(Second, Second), out _));
        Assert.Equal((1, 1), (script.Waits.Count, script.Wakes));
    }

    [Fact]
    public void A_worker_whose_wait_is_over_is_not_woken()
    {
        ScriptedThreads.Script script = ScriptedThreads.Begin();
        Assert.Empty(_submissions.Take(Times(Second), out _));
        _submissions.Submit(1);
        Assert.Equal((1, 0), (script.Waits.Count, script.Wakes));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Waits_are_rounded_up_to_milliseconds_and_last_an_hour_at_most(bool pauses)
    {
        ScriptedThreads.Script script = ScriptedThreads.Begin();
        Func<TimeSpan> times = Times(TimeSpan.MaxValue, TimeSpan.FromMilliseconds(1.2), new TimeSpan(1), TimeSpan.Zero, Second);
        if (pauses) _submissions.Pause(times);
        else Assert.Empty(_submissions.Take(times, out _));
        Assert.Equal([TimeSpan.FromHours(1), TimeSpan.FromMilliseconds(2), TimeSpan.FromMilliseconds(1)], script.Waits);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_stop_ends_a_wait_and_drops_later_submissions(bool pauses)
    {
        ScriptedThreads.Script script = ScriptedThreads.Begin();
        script.Meanwhile.Enqueue(_submissions.Stop);
        if (pauses) _submissions.Pause(Times(Second, Second));
        else _submissions.Take(Times(Second, Second), out _);
        _submissions.Submit(1);
        Assert.Empty(_submissions.Take(Times(Second), out bool isStopping));
        Assert.Equal((true, 1, 1), (isStopping, script.Waits.Count, script.Wakes));
    }

    [Fact]
    public void A_submission_does_not_end_a_pause()
    {
        ScriptedThreads.Script script = ScriptedThreads.Begin();
        script.Meanwhile.Enqueue(() => _submissions.Submit(1));
        _submissions.Pause(Times(Second, Second));
        Assert.Equal(2, script.Waits.Count);
    }

    /// <summary>Returns a function that yields these times in turn, and then zero.</summary>
    private static Func<TimeSpan> Times(params TimeSpan[] times)
    {
        var left = new Queue<TimeSpan>(times);
        return () => left.TryDequeue(out TimeSpan time) ? time : TimeSpan.Zero;
    }
}
