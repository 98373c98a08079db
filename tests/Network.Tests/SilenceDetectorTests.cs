using DEngine.Network.Peers;

namespace DEngine.Network.Tests;

/// <summary>
/// Checks that a healthy connection is never dropped, however little or slowly it carries data. A receipt is the peer's regular report of
/// how many bytes it has received.
/// </summary>
public sealed class SilenceDetectorTests
{
    private const int Ticks = 100 * SilenceDetector.TicksPerTimeout;

    private readonly SilenceDetector _watch = new();

    [Theory]
    [InlineData(0, 0, false)]
    [InlineData(1 << 20, 1, false)]
    [InlineData(1 << 20, 0, true)]
    public void A_connection_is_kept_if_it_is_idle_or_slow_or_its_reader_is_busy(int sent, int receivedPerTick, bool isHeldUp)
    {
        _watch.Begin();
        _watch.OnSending(sent);
        Assert.Null(TicksUntilGivenUp(tick => _watch.OnReceipt(new Receipt(tick * receivedPerTick, isHeldUp))));
    }

    private int? TicksUntilGivenUp(Action<int> beforeTick)
    {
        for (int tick = 1; tick <= Ticks; tick++)
        {
            beforeTick(tick);
            if (_watch.Tick() is not null) return tick;
        }

        return null;
    }
}
