using DEngine.Connection;
using DEngine.Protocol.Wire;

namespace DEngine.Hosting.Tests.Store;

/// <summary>Tests a native watch's flow-control window: how much its node may send beyond what the reader has consumed.</summary>
public sealed class WatchCreditTests
{
    private const int Batch = 64 << 10;

    private readonly WatchCredit.Pool _pool = new();

    [Fact]
    public void The_window_of_a_fast_reader_grows_to_4_MiB() => Assert.Equal(4 << 20, WindowAfter(new WatchCredit(_pool), TimeSpan.FromMilliseconds(1)));

    [Fact]
    public void The_window_of_a_slow_reader_stays_small() => Assert.Equal(256 << 10, WindowAfter(new WatchCredit(_pool), TimeSpan.FromSeconds(1)));

    [Fact]
    public void All_windows_of_a_client_grow_by_16_MiB_at_most_and_an_ended_watch_releases_its_share()
    {
        WatchCredit[] watches = [.. Enumerable.Range(0, 100).Select(_ => new WatchCredit(_pool))];
        Assert.InRange(watches.Sum(watch => WindowAfter(watch, TimeSpan.Zero) - WatchWindow.Weight), 15 << 20, 16 << 20);

        watches[0].End();

        Assert.Equal(4 << 20, WindowAfter(new WatchCredit(_pool), TimeSpan.Zero));
    }

    [Fact]
    public void Watches_of_history_begin_with_the_whole_window_until_they_would_keep_a_fast_reader_from_growing_its_own()
    {
        int[] windows = [.. Enumerable.Range(0, 100).Select(_ => WatchWindow.Weight + new WatchCredit(_pool).OpenForHistory())];
        Assert.Equal((4 << 20, 256 << 10), (windows[0], windows[^1]));
        Assert.Equal(4 << 20, WindowAfter(new WatchCredit(_pool), TimeSpan.Zero));
    }

    private static int WindowAfter(WatchCredit credit, TimeSpan timeForBatch) =>
        WatchWindow.Weight + Enumerable.Range(0, 1000).Sum(taken => credit.OnTaken(Batch, taken * timeForBatch) - Batch);
}
