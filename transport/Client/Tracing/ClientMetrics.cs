using System.Diagnostics;
using System.Diagnostics.Metrics;
using DEngine.Threads;

namespace DEngine.Tracing;

/// <summary>
/// The metrics of one <see cref="DEngineClient"/>, which docs/reference/metrics.md lists. Listeners are application code, so they run on the thread pool.
/// </summary>
internal sealed class ClientMetrics : IDisposable
{
    public const string MeterName = "DEngine.Client";

    private static readonly InstrumentAdvice<double> Seconds = new() { HistogramBucketBoundaries = [0.0005, 0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10] };

    private readonly Meter _meter = new(MeterName);
    private readonly Histogram<double> _duration;
    private readonly KeyValuePair<string, object?> _cluster;

    /// <param name="cluster">Distinguishes the clients of one process.</param>
    /// <param name="isConnected">Returns whether the client is connected. It may be called on any thread.</param>
    /// <param name="waiting">Returns the number of pending requests. It may be called on any thread.</param>
    public ClientMetrics(string cluster, Func<bool> isConnected, Func<int> waiting)
    {
        _cluster = new("dengine.cluster", cluster);
        _duration = _meter.CreateHistogram("db.client.operation.duration", "s", "Duration of a request, including retries.", tags: null, Seconds);

        // OpenTelemetry's conventions require a pool and a state. A client is a pool of one connection that all its requests share, so it is never idle.
        KeyValuePair<string, object?> pool = new("db.client.connection.pool.name", cluster);
        KeyValuePair<string, object?> used = new("db.client.connection.state", "used");
        _meter.CreateObservableUpDownCounter(
            "db.client.connection.count", () => new Measurement<int>(isConnected() ? 1 : 0, _cluster, pool, used), "{connection}",
            "1 while the client is connected to a node, otherwise 0.");
        _meter.CreateObservableUpDownCounter(
            "db.client.connection.pending_requests", () => new Measurement<int>(waiting(), _cluster, pool), "{request}",
            "Requests that are waiting for a response.");
    }

    public bool IsEnabled => _duration.Enabled;

    /// <summary>Measures the duration of a call that has just been started, and returns the same call.</summary>
    public Call<T> Time<T>(string operation, long start, Call<T> call)
    {
        _ = call.AsTask().ContinueWith(ended => Record(operation, start, ended), CancellationToken.None,
            TaskContinuationOptions.RunContinuationsAsynchronously, TaskScheduler.Default);
        return call;
    }

    public void Dispose() => _meter.Dispose();

    private void Record(string operation, long start, Task ended)
    {
        TagList tags = [_cluster, new("db.system.name", "dengine"), new(EngineActivities.OperationTag, operation)];
        if (ended.IsCanceled) tags.Add("error.type", "cancelled");
        else if (ended.Exception?.InnerException is { } error) tags.Add("error.type", (error as DEngineException)?.Code ?? error.GetType().Name);
        _duration.Record(Stopwatch.GetElapsedTime(start).TotalSeconds, tags);
    }
}
