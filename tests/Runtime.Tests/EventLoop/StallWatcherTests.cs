using DEngine.Core.Pacing;
using DEngine.Runtime.EventLoop;

namespace DEngine.Runtime.Tests.EventLoop;

/// <summary>A loop that stalled reports the cause.</summary>
public sealed class StallWatcherTests
{
    private readonly List<LoopStall> _stalls = [];
    private readonly StallWatcher _watcher;
    private TimeSpan _gcPauses;

    public StallWatcherTests() => _watcher = new StallWatcher(Ms(500), () => _gcPauses, _stalls.Add);

    [Theory]
    [InlineData(0, 900, 0, "StateMachine")]
    [InlineData(0, 900, 800, "GarbageCollection")]
    [InlineData(900, 50, 0, "NotScheduled")]
    [InlineData(900, 50, 800, "GarbageCollection")]
    [InlineData(10, 50, 20, "LongPass")]
    public void The_cause_is_what_took_most_of_the_time(int lateMs, int callMs, int gcMs, string cause)
    {
        Call(index: 7, callMs);
        Call(index: 8, took: 1);
        _gcPauses += Ms(gcMs);
        _watcher.OnPass(Ms(0), Ms(lateMs), Ms(1000));

        LoopStall stall = Assert.Single(_stalls);
        Assert.Equal((cause, Ms(1000)), ($"{stall.Cause}", stall.Duration));
        if (stall.Cause == StallCause.StateMachine) Assert.Equal(("Apply", "bank", 7), (stall.Member, stall.Machine, stall.Index));
    }

    [Fact]
    public void A_short_pass_is_neither_reported_nor_blamed_later()
    {
        Call(index: 7, took: 400);
        _gcPauses += Ms(400);
        _watcher.OnPass(Ms(0), Ms(0), Ms(450));
        _watcher.OnPass(Ms(500), Ms(1100), Ms(1101));
        Assert.Equal(StallCause.NotScheduled, Assert.Single(_stalls).Cause);
    }

    [Fact]
    public void A_call_that_does_not_return_is_reported_once_and_a_series_of_calls_is_not()
    {
        for (int second = 0; second < 3; second++)
        {
            _watcher.OnCall(new MachineCall("Apply", "bank", second));
            _watcher.CheckForHang(Ms(1000 * second));
            _watcher.OnReturn(Ms(5));
        }

        _watcher.OnCall(new MachineCall("Publish", null, 9));
        for (int second = 3; second < 7; second++) _watcher.CheckForHang(Ms(1000 * second));
        Assert.Equal([new LoopStall(StallCause.StateMachineHangs, Ms(1000), "Publish", null, 9)], _stalls);
    }

    private static TimeSpan Ms(int milliseconds) => TimeSpan.FromMilliseconds(milliseconds);

    private void Call(long index, int took)
    {
        _watcher.OnCall(new MachineCall("Apply", "bank", index));
        _watcher.OnReturn(Ms(took));
    }
}
