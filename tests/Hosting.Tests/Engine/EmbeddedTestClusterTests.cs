using System.Diagnostics.Metrics;

namespace DEngine.Hosting.Tests.Engine;

public sealed class EmbeddedTestClusterTests
{
    [Fact]
    public async Task A_rejected_admin_request_names_the_equivalent_method_next_to_a_command()
    {
        await using EmbeddedTestCluster cluster = await EmbeddedTestCluster.StartAsync(1);
        InvalidRequestException rejected = await Assert.ThrowsAsync<InvalidRequestException>(() => cluster[1].TransferLeadershipAsync(7));
        Assert.Contains("`dengine cluster` (GetStatusAsync)", rejected.Message, StringComparison.Ordinal);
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
