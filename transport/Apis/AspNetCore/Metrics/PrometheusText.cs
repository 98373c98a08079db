using System.Globalization;
using System.Text;

namespace DEngine.Server.Metrics;

/// <summary>Writes Prometheus' text format 0.0.4.</summary>
internal sealed class PrometheusText
{
    public const string ContentType = "text/plain; version=0.0.4; charset=utf-8";

    private readonly StringBuilder _text = new();

    public byte[] ToUtf8() => Encoding.UTF8.GetBytes(_text.ToString());

    public void Write(MetricFamily family)
    {
        if (family.Series.Count == 0)
            return;

        WriteHead(family.Name, family.Help, family.Kind);
        foreach ((string labels, MetricSeries series) in family.Series)
        {
            if (family.Kind == MetricKind.Histogram)
                WriteHistogram(family.Name, family.Bounds!, labels, series.Buckets, series.Value);
            else
                WriteSample(family.Name, labels, series.Value);
        }
    }

    public void Write(string name, string help, MetricKind kind, double value)
    {
        WriteHead(name, help, kind);
        WriteSample(name, "", value);
    }

    public void WriteGauges(string name, string help, IReadOnlyList<(string Labels, double Value)> samples) => Write(name, help, MetricKind.Gauge, samples);

    public void Write(string name, string help, MetricKind kind, IReadOnlyList<(string Labels, double Value)> samples)
    {
        if (samples.Count > 0)
            WriteHead(name, help, kind);
        foreach ((string labels, double value) in samples)
            WriteSample(name, labels, value);
    }

    /// <summary>Writes histograms of durations. The given bucket counts are not cumulative, and the last bucket has no upper bound.</summary>
    public void WriteDurations(string name, string help, IReadOnlyList<(string Labels, long[] Buckets, double Seconds)> histograms)
    {
        if (histograms.Count > 0)
            WriteHead(name, help, MetricKind.Histogram);
        foreach ((string labels, long[] buckets, double seconds) in histograms)
            WriteHistogram(name, EngineMetrics.SecondsBounds, labels, buckets, seconds);
    }

    /// <summary>
    /// Returns a Prometheus name: letters, digits and underscores, followed by the unit and, for a counter, _total. For example, <c>raft.append (s)</c> becomes
    /// raft_append_seconds.
    /// </summary>
    public static string NameOf(string name, string? unit, MetricKind kind)
    {
        StringBuilder made = new();
        foreach (char c in name)
            _ = made.Append(char.IsAsciiLetterOrDigit(c) || c == '_' ? c : '_');

        string suffix = unit switch
        {
            "s" => "_seconds",
            "ms" => "_milliseconds",
            "By" or "bytes" => "_bytes",
            _ => "",
        };
        bool isTotal = made.ToString().EndsWith("_total", StringComparison.Ordinal);
        if (isTotal)
            made.Length -= "_total".Length;
        if (!made.ToString().EndsWith(suffix, StringComparison.Ordinal))
            _ = made.Append(suffix);
        if (kind == MetricKind.Counter || isTotal)
            _ = made.Append("_total");
        return made.ToString();
    }

    /// <summary>Formats tags as labels, sorted by name and without braces. The result is empty if there are no tags.</summary>
    public static string Labels(ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        if (tags.IsEmpty)
            return "";

        KeyValuePair<string, object?>[] sorted = tags.ToArray();
        Array.Sort(sorted, (a, b) => string.CompareOrdinal(a.Key, b.Key));
        return string.Join(
            ',', sorted.Select(t => $"{NameOf(t.Key, null, MetricKind.Gauge)}=\"{Escape(Convert.ToString(t.Value, CultureInfo.InvariantCulture))}\""));
    }

    private static string Escape(string? value) =>
        (value ?? "").Replace("\\", "\\\\", StringComparison.Ordinal)
            .Replace("\"", "\\\"", StringComparison.Ordinal).Replace("\n", "\\n", StringComparison.Ordinal);

    private void WriteHead(string name, string help, MetricKind kind) => _ = _text
        .Append("# HELP ").Append(name).Append(' ').Append(help.Replace("\\", "\\\\", StringComparison.Ordinal).ReplaceLineEndings(" ")).Append('\n')
        .Append("# TYPE ").Append(name).Append(' ').Append(kind.ToString().ToLowerInvariant()).Append('\n');

    private void WriteHistogram(string name, double[] bounds, string labels, ReadOnlySpan<long> buckets, double sum)
    {
        string before = labels.Length == 0 ? "" : labels + ",";
        long cumulative = 0;
        for (int i = 0; i < buckets.Length; i++)
        {
            cumulative += buckets[i];
            string bound = i < bounds.Length ? bounds[i].ToString("R", CultureInfo.InvariantCulture) : "+Inf";
            WriteSample(name + "_bucket", $"{before}le=\"{bound}\"", cumulative);
        }
        WriteSample(name + "_sum", labels, sum);
        WriteSample(name + "_count", labels, cumulative);
    }

    private void WriteSample(string name, string labels, double value)
    {
        _ = _text.Append(name);
        if (labels.Length > 0)
            _ = _text.Append('{').Append(labels).Append('}');
        _ = _text.Append(' ').Append(double.IsPositiveInfinity(value) ? "+Inf" : value.ToString("R", CultureInfo.InvariantCulture)).Append('\n');
    }
}
