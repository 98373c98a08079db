using DEngine.Core.Replication;

namespace DEngine.Core.Tests.Replication;

public sealed class HeartbeatTimerTests
{
    private readonly HeartbeatTimer _timer = new(At(100), electedAt: At(0));

    /// <summary>BUGS V6.</summary>
    [Fact]
    public void Late_passes_do_not_shift_the_heartbeat_schedule()
    {
        _timer.Advance(At(130));
        Assert.Equal(At(200), _timer.Deadline);
        _timer.Advance(At(240));
        Assert.Equal(At(300), _timer.Deadline);
    }

    [Fact]
    public void After_a_long_pause_there_is_one_heartbeat_and_not_all_that_were_missed()
    {
        _timer.Advance(At(1234));
        Assert.Equal(At(1334), _timer.Deadline);
    }

    private static TimeSpan At(int milliseconds) => TimeSpan.FromMilliseconds(milliseconds);
}
