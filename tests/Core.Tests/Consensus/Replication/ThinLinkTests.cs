using DEngine.Core.Replication;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Replication;

/// <summary>Runs a transfer with the default settings over a link that has limited bandwidth and delivers in order.</summary>
public sealed class ThinLinkTests
{
    private const int StateBytes = 20 << 20;

    private static readonly SnapshotPolicy Policy = new();

    [Theory]
    [InlineData(0.05)]
    [InlineData(1)]
    [InlineData(5)]
    [InlineData(1000)]
    public void No_byte_is_sent_twice_and_the_link_is_used(double megabits)
    {
        Outcome outcome = Transfer(megabits, isLost: _ => false);
        Assert.Equal(StateBytes, outcome.SentBytes);
        Assert.InRange(outcome.Seconds, 0, 1 + (1.05 * StateBytes * 8 / (megabits * 1e6)));
    }

    [Theory]
    [InlineData(0.05)]
    [InlineData(1)]
    [InlineData(5)]
    public void Retransmissions_end_when_the_losses_do(double megabits)
    {
        Outcome outcome = Transfer(megabits, isLost: number => number is 20 or 21 or 25);
        Assert.InRange(outcome.SentBytes, StateBytes + 1, 1.2 * StateBytes);
    }

    [Fact]
    public void A_heartbeat_that_shares_the_link_waits_for_less_than_an_election_timeout() =>
        Assert.InRange(Transfer(megabits: 5, isLost: _ => false).LongestQueueSeconds, 0, 1);

    private static Outcome Transfer(double megabits, Func<int, bool> isLost)
    {
        var transfer = new SnapshotTransfer(new SnapshotId(new LogPosition(1, 9), StateBytes, 0));
        var sender = new SnapshotSender(Policy);
        Queue<(double ArrivesAt, long Offset, int Length)> link = [];
        (double now, double freeAt, double longestQueue, long sent, long received, int messages) = (0, 0, 0, 0, 0, 0);
        for (; transfer.Confirmed < StateBytes && sent < 10L * StateBytes && now < 10_000; now += 0.01)
        {
            var time = TimeSpan.FromSeconds(now);
            while (link.TryPeek(out (double ArrivesAt, long Offset, int Length) chunk) && chunk.ArrivesAt <= now)
            {
                link.Dequeue();
                if (chunk.Length > 0 && chunk.Offset < received) continue;
                if (chunk.Offset == received) received += chunk.Length;
                transfer.OnProgress(received, time);
            }

            transfer.AskIfSilent(time, Policy.Patience);
            while (sender.TryBeginRead(transfer, time, out long offset, out int length))
            {
                freeAt = Math.Max(freeAt, now) + ((60 + length) * 8 / (megabits * 1e6));
                (sent, longestQueue) = (sent + length, Math.Max(longestQueue, freeAt - now));
                if (!isLost(++messages)) link.Enqueue((freeAt, offset, length));
            }
        }

        Assert.Equal(StateBytes, transfer.Confirmed);
        return new Outcome(sent, now, longestQueue);
    }

    private sealed record Outcome(long SentBytes, double Seconds, double LongestQueueSeconds);
}
