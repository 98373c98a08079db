using System.Diagnostics;
using DEngine.Runtime.Polling;

namespace DEngine.Runtime.Tests.Polling;

/// <summary>Waits that include a fraction of a millisecond. Only Linux has epoll.</summary>
public sealed class EpollTests
{
    private static readonly TimeSpan Fraction = TimeSpan.FromMicroseconds(100);

    [Fact]
    public void A_short_wait_is_neither_skipped_nor_rounded_up_to_a_millisecond()
    {
        using Epoll? epoll = Epoll.TryCreate();
        if (epoll is null) return;

        // A busy machine makes waits longer and never shorter, so one wait that is short enough proves it.
        TimeSpan waited = TimeSpan.MaxValue;
        for (int i = 0; i < 5000 && waited >= TimeSpan.FromMilliseconds(1); i++)
        {
            long start = Stopwatch.GetTimestamp();
            Assert.Equal(0, epoll.Wait(Fraction));
            waited = Stopwatch.GetElapsedTime(start);
        }

        Assert.InRange(waited, Fraction, TimeSpan.FromMilliseconds(1));
    }

    [Fact]
    public void An_event_ends_the_wait_and_is_reported_once()
    {
        using Epoll? epoll = Epoll.TryCreate();
        if (epoll is null) return;
        epoll.Interrupt();
        Assert.Equal(1, epoll.Wait(TimeSpan.FromSeconds(30) + Fraction));
        Assert.Equal(0, epoll.EventAt(0).Id);
        Assert.Equal(0, epoll.Wait(Fraction));
    }
}
