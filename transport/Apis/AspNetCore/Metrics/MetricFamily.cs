using System.Diagnostics.Metrics;

namespace DEngine.Server.Metrics;

/// <summary>The Prometheus type of a metric.</summary>
internal enum MetricKind
{
    Counter,
    Gauge,
    Histogram,
}

/// <summary>One instrument's series, one for every combination of tags.</summary>
internal sealed class MetricFamily(string name, Instrument instrument)
{
    /// <summary>The default bucket bounds for histograms of counts and bytes.</summary>
    private static readonly double[] CountBounds = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1_000, 10_000, 100_000, 1_000_000, 10_000_000];

    public string Name { get; } = name;

    public string Help { get; } = instrument.Description ?? instrument.Name;

    public MetricKind Kind { get; } = KindOf(instrument);

    /// <summary>Whether the instrument is observable, which means that it is polled at every scrape and reports totals.</summary>
    public bool IsObserved { get; } = instrument.IsObservable;

    /// <summary>Whether measurements are deltas that must be summed.</summary>
    public bool IsAddedUp { get; } = !instrument.IsObservable && !IsGenericOf(instrument, typeof(Gauge<>));

    /// <summary>The upper bounds of the buckets, or null if the metric is not a histogram.</summary>
    public double[]? Bounds { get; } = KindOf(instrument) != MetricKind.Histogram ? null
        : AdvisedBounds(instrument) ?? (instrument.Unit is "s" or "seconds" ? EngineMetrics.SecondsBounds : CountBounds);

    public SortedDictionary<string, MetricSeries> Series { get; } = new(StringComparer.Ordinal);

    public static MetricKind KindOf(Instrument instrument)
    {
        if (IsGenericOf(instrument, typeof(Histogram<>)))
            return MetricKind.Histogram;
        return IsGenericOf(instrument, typeof(Counter<>)) || IsGenericOf(instrument, typeof(ObservableCounter<>)) ? MetricKind.Counter : MetricKind.Gauge;
    }

    private static bool IsGenericOf(Instrument instrument, Type open) =>
        instrument.GetType() is { IsGenericType: true } type && type.GetGenericTypeDefinition() == open;

    private static double[]? AdvisedBounds(Instrument instrument) => instrument switch
    {
        Histogram<double> { Advice.HistogramBucketBoundaries: { } bounds } => [.. bounds],
        Histogram<long> { Advice.HistogramBucketBoundaries: { } bounds } => [.. bounds.Select(b => (double)b)],
        Histogram<int> { Advice.HistogramBucketBoundaries: { } bounds } => [.. bounds.Select(b => (double)b)],
        _ => null,
    };
}

/// <summary>The values that were recorded for one combination of tags.</summary>
internal sealed class MetricSeries(double[]? bounds)
{
    /// <summary>The count of each bucket, which is not cumulative. The last bucket counts the values above all bounds.</summary>
    private readonly long[]? _buckets = bounds is null ? null : new long[bounds.Length + 1];

    /// <summary>The current value or, for a histogram, the sum.</summary>
    public double Value { get; private set; }

    public ReadOnlySpan<long> Buckets => _buckets;

    public void Record(MetricFamily family, double value)
    {
        Value = family.IsAddedUp ? Value + value : value;
        if (_buckets is null || family.Bounds is not { } bounds)
            return;

        // A bucket's upper bound is inclusive: 0.001 counts as "at most 0.001".
        int at = Array.BinarySearch(bounds, value);
        _buckets[at < 0 ? ~at : at]++;
    }
}
