using DEngine.Engine;

namespace DEngine.Hosting.Tests.Engine;

public sealed class SlowDiskLogTests
{
    [Fact]
    public void Slow_syncs_are_logged_once_a_minute_and_named_until_a_minute_after_the_last()
    {
        using RecordingLoggers loggers = new();
        SlowDiskLog disk = new(loggers.CreateLogger("engine"), node: 2);
        disk.OnSync(TimeSpan.FromMilliseconds(300), TimeSpan.Zero);
        Assert.Equal("", disk.Describe(TimeSpan.Zero));

        for (int second = 2; second <= 70; second += 2) disk.OnSync(TimeSpan.FromMilliseconds(1200), TimeSpan.FromSeconds(second));

        Assert.Collection(
            loggers.LinesOf("engine"),
            first => Assert.StartsWith("[Node 2] The disk of this node is slow: an fsync of the log took 1200 ms.", first, StringComparison.Ordinal),
            second => Assert.EndsWith("(29 similar messages suppressed)", second, StringComparison.Ordinal));
        Assert.Contains("took 1200 ms", disk.Describe(TimeSpan.FromSeconds(129)), StringComparison.Ordinal);
        Assert.Equal("", disk.Describe(TimeSpan.FromSeconds(130)));
    }
}
