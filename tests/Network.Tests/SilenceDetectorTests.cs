using DEngine.Network.Peers;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Network.Tests;

/// <summary>
/// Checks that a healthy connection is never dropped, however little or slowly it carries data. A receipt is the peer's regular report of
/// how many bytes it has received. Peers that use an older wire version send none.
/// </summary>
public sealed class SilenceDetectorTests
{
    private const int Ticks = 100 * SilenceDetector.TicksPerTimeout;

    private readonly SilenceDetector _watch = new(carriesHeartbeats: false);

    [Theory]
    [InlineData(0, 0, false)]
    [InlineData(1 << 20, 1, false)]
    [InlineData(1 << 20, 0, true)]
    public void A_connection_is_kept_if_it_is_idle_or_slow_or_its_reader_is_busy(int sent, int receivedPerTick, bool isHeldUp)
    {
        _watch.Begin(hasReceipts: true);
        _watch.OnSending(sent);
        Assert.Null(TicksUntilGivenUp(tick => _watch.OnReceipt(new Receipt(tick * receivedPerTick, isHeldUp))));
    }

    [Fact]
    public void Followers_without_receipts_that_send_nothing_to_each_other_stay_connected()
    {
        _watch.Begin(hasReceipts: false);
        Send(MessageKind.PreVoteRequest);
        Assert.Null(_watch.Tick());
        Assert.Null(TicksUntilGivenUp(_ => { }));
    }

    [Fact]
    public void A_peer_without_receipts_that_responds_stays_connected()
    {
        _watch.Begin(hasReceipts: false);
        Assert.Null(TicksUntilGivenUp(tick =>
        {
            if (tick % 3 == 0) _watch.OnMessageReceived(MessageKind.AppendAccepted);
            Send(MessageKind.AppendRequest);
        }));
    }

    [Fact]
    public void A_peer_without_receipts_that_responds_only_to_heartbeats_is_redialed_with_a_growing_timeout()
    {
        void AskInVain(int tick)
        {
            Send(MessageKind.AppendRequest);
            _watch.OnMessageReceived(MessageKind.HeartbeatResponse);
        }

        _watch.Begin(hasReceipts: false);
        int first = Assert.NotNull(TicksUntilGivenUp(AskInVain));
        _watch.Begin(hasReceipts: false);
        Assert.True(TicksUntilGivenUp(AskInVain) > first);
    }

    private void Send(MessageKind kind) => _watch.OnFrame([.. new byte[FrameFormat.HeaderBytes], (byte)kind]);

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
