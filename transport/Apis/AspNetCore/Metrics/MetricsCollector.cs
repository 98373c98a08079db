using System.Diagnostics.Metrics;

namespace DEngine.Server.Metrics;

/// <summary>
/// Listens to the instruments of DEngine's meters and aggregates their measurements, so that a metrics page can be written at any time. Thread-safe.
/// </summary>
internal sealed class MetricsCollector : IDisposable
{
    public const string MeterName = "DEngine";

    /// <summary>
    /// The maximum number of tag combinations per instrument. Further combinations are merged into one series without tags. An observable instrument must limit
    /// its own series.
    /// </summary>
    private const int SeriesPerInstrumentMax = 256;

    private readonly Lock _lock = new();
    private readonly SortedDictionary<string, MetricFamily> _families = new(StringComparer.Ordinal);
    private readonly MeterListener _listener = new();

    /// <param name="node">The node to listen to, in a process that may have several, or null for all nodes.</param>
    public MetricsCollector(EngineMetrics? node = null)
    {
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            bool isOfNode = node is null ? instrument.Meter.Name == MeterName : instrument.Meter == node.Meter;
            bool isOfAnotherNode = node is not null && instrument.Meter.Scope is EngineMetrics owner && owner != node;
            if (isOfNode || (!isOfAnotherNode && instrument.Meter.Name.StartsWith(MeterName + ".", StringComparison.Ordinal)))
                listener.EnableMeasurementEvents(instrument, new Source(FamilyOf(instrument), [.. instrument.Meter.Tags ?? []]));
        };
        _listener.SetMeasurementEventCallback<byte>((i, value, tags, state) => Record(state, value, tags));
        _listener.SetMeasurementEventCallback<short>((i, value, tags, state) => Record(state, value, tags));
        _listener.SetMeasurementEventCallback<int>((i, value, tags, state) => Record(state, value, tags));
        _listener.SetMeasurementEventCallback<long>((i, value, tags, state) => Record(state, value, tags));
        _listener.SetMeasurementEventCallback<float>((i, value, tags, state) => Record(state, value, tags));
        _listener.SetMeasurementEventCallback<double>((i, value, tags, state) => Record(state, value, tags));
        _listener.SetMeasurementEventCallback<decimal>((i, value, tags, state) => Record(state, (double)value, tags));
        _listener.Start();
    }

    /// <summary>Polls the observable instruments, and then writes every family.</summary>
    public void WriteTo(PrometheusText page)
    {
        lock (_lock)
        {
            // Observed series are cleared first, so that one that is no longer reported, such as that of a removed peer, does not stay forever.
            foreach (MetricFamily family in _families.Values.Where(f => f.IsObserved))
                family.Series.Clear();
        }
        _listener.RecordObservableInstruments();
        lock (_lock)
        {
            foreach (MetricFamily family in _families.Values)
            {
                page.Write(family);
                EtcdMetrics.WriteAlias(page, family);
            }
        }
    }

    public void Dispose() => _listener.Dispose();

    private MetricFamily FamilyOf(Instrument instrument)
    {
        string name = PrometheusText.NameOf(instrument.Name, instrument.Unit, MetricFamily.KindOf(instrument));
        lock (_lock)
        {
            if (!_families.TryGetValue(name, out MetricFamily? family))
                _families.Add(name, family = new MetricFamily(name, instrument));
            return family;
        }
    }

    private void Record(object? state, double value, ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        // An instrument whose meter is disposed during a scrape can still be observed, but has lost its state.
        if (state is not Source source) return;
        MetricFamily family = source.Family;
        string labels = tags.IsEmpty ? source.MeterLabels : PrometheusText.Labels([.. source.MeterTags, .. tags]);
        lock (_lock)
        {
            if (!family.Series.TryGetValue(labels, out MetricSeries? series))
            {
                if (!family.IsObserved && family.Series.Count >= SeriesPerInstrumentMax)
                    labels = "";
                if (!family.Series.TryGetValue(labels, out series))
                    family.Series.Add(labels, series = new MetricSeries(family.Bounds));
            }
            series.Record(family, value);
        }
    }

    /// <summary>The family that receives an instrument's measurements, and the tags of its meter, which identify the node.</summary>
    private sealed record Source(MetricFamily Family, KeyValuePair<string, object?>[] MeterTags)
    {
        public string MeterLabels { get; } = PrometheusText.Labels([.. MeterTags]);
    }
}
