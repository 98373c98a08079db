using System.Diagnostics.Metrics;
using System.Globalization;
using System.Text;
using DEngine;

namespace ThreeNodesEmbedded;

/// <summary>The engine's gauges and counters as Prometheus text. An application with OpenTelemetry adds the meter there instead.</summary>
internal static class MetricsPage
{
    public static string Write()
    {
        StringBuilder page = new();
        using MeterListener listener = new();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument is { Meter.Name: EngineMetrics.MeterName, IsObservable: true }) listener.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<int>(WriteLine);
        listener.SetMeasurementEventCallback<long>(WriteLine);
        listener.SetMeasurementEventCallback<double>(WriteLine);
        listener.Start();
        listener.RecordObservableInstruments();
        return page.ToString();

        void WriteLine<T>(Instrument instrument, T value, ReadOnlySpan<KeyValuePair<string, object?>> tags, object? state)
        {
            string labels = string.Join(',', (instrument.Meter.Tags ?? []).Concat(tags.ToArray()).Select(tag => $"{tag.Key}=\"{tag.Value}\""));
            page.Append(CultureInfo.InvariantCulture, $"{instrument.Name}{{{labels}}} {value}\n");
        }
    }
}
