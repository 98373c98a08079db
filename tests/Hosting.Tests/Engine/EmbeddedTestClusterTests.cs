using System.Diagnostics.Metrics;
using System.Net;
using DEngine.Engine;

namespace DEngine.Hosting.Tests.Engine;

public sealed class EmbeddedTestClusterTests
{
    [Fact]
    public async Task A_node_without_the_http_api_names_the_equivalent_method_next_to_a_command()
    {
        using RecordingLoggers loggers = new();
        using PortReservation absent = new(IPAddress.Loopback);
        await using EmbeddedTestCluster cluster = await EmbeddedTestCluster.StartAsync(1, new EngineServices { LoggerFactory = loggers }, options =>
        {
            // At the second startup, list a node that is not a member.
            if (Directory.Exists(Path.Combine(options.Cluster.DbRootDir, "1")))
                options.Cluster.InitialCluster = [.. options.Cluster.InitialCluster, new() { Id = 2, Address = $"127.0.0.1:{absent.Port}" }];
        });
        InvalidRequestException rejected = await Assert.ThrowsAsync<InvalidRequestException>(() => cluster[1].TransferLeadershipAsync(7));
        Assert.Contains("EmbeddedEngine.GetStatusAsync for `dengine cluster`", rejected.Message, StringComparison.Ordinal);

        await cluster.StartNodeAsync(1);
        await EngineCluster.UntilAsync(() => loggers.LinesOf(EngineLog.EngineCategory)
            .Any(line => line.Contains("EmbeddedEngine.JoinMemberAsync for `dengine join`", StringComparison.Ordinal)));
    }

    [Fact]
    public void The_histogram_of_syncs_advises_bounds_below_a_millisecond()
    {
        using EngineMetrics metrics = new(1);
        using MeterListener listener = new();
        List<Histogram<double>> histograms = [];
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter == metrics.Meter && instrument is Histogram<double> histogram) histograms.Add(histogram);
        };
        listener.Start();
        Assert.NotEmpty(histograms);
        Assert.All(histograms, histogram => Assert.True(histogram.Advice?.HistogramBucketBoundaries?[0] < 0.001));
    }
}
