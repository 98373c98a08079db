using System.Text.Json.Serialization;
using DEngine.Bench.Cluster;
using DEngine.Bench.Etcd.Systems;
using Grpc.Core;
using HdrHistogram;

namespace DEngine.Bench.Etcd.Measuring;

/// <summary>One case of load, as a <see cref="Worker"/> runs it.</summary>
/// <param name="Case">What to run.</param>
/// <param name="Endpoint">Of the leader.</param>
/// <param name="NodeProcesses">Ids of the processes of the cluster.</param>
/// <param name="WarmUp">Load that is not measured.</param>
/// <param name="Window">Load that is.</param>
/// <param name="PerSecond">The rate of a paced case; else 0.</param>
/// <param name="Fills">Every key is written first.</param>
internal sealed record LoadOrder(LoadCase Case, string Endpoint, int[] NodeProcesses, TimeSpan WarmUp, TimeSpan Window, double PerSecond, bool Fills)
{
    public TlsFiles? Tls { get; init; }

    /// <summary>How long the case may take on a slow machine.</summary>
    [JsonIgnore]
    public TimeSpan DurationMax => Case.Operation switch
    {
        Operation.Expiry => TimeSpan.FromMinutes(5),
        Operation.Watches or Operation.Page => 3 * (WarmUp + Window),
        _ => WarmUp + Window,
    };

    public async Task<Sample> RunAsync(IKeyValueClient? embedded)
    {
        if (Case.IsLocal) return LocalReads.Measure(this, embedded!);
        await using Callers callers = Case.IsEmbedded ? Callers.Embedded(embedded!) : Callers.Connect(Case.Api, Endpoint, Case.Callers, Tls);
        return await RunAsync(callers);
    }

    public async Task<Sample> RunAsync(Callers callers)
    {
        string[] errors = [.. (await Task.WhenAll(Enumerable.Range(0, Case.Callers).Select(caller => PrepareAsync(callers, caller)))).OfType<string>()];
        Sample sample;
        try
        {
            sample = await (Case.Operation switch
            {
                Operation.Event => WatchCases.MeasureEventsAsync(this, callers),
                Operation.Watches => WatchCases.MeasureIdleWatchesAsync(this, callers),
                Operation.Expiry => ExpiryCase.MeasureAsync(this, callers),
                Operation.Page => PageCase.MeasureAsync(this, callers),
                Operation.Txn => MeasureAsync(callers.Transact),
                Operation.Read => MeasureAsync(callers.Get),
                _ => MeasureAsync(callers.Put),
            });
        }
        catch (Exception error) when (error is DEngineException or RpcException or HttpRequestException or InvalidDataException or TimeoutException)
        {
            // The other cases of the run keep their results.
            sample = new Sample(Case.Name, new Dictionary<string, double>(), OthersShare: 0) { Failed = 1, Error = $"{error.GetType().Name}: {error.Message}" };
        }

        return sample with { Failed = errors.Length + sample.Failed, Error = errors.FirstOrDefault() ?? sample.Error };
    }

    /// <summary>One window of requests: paced if the order has a rate, and else as fast as they are answered.</summary>
    public async Task<Sample> MeasureAsync(Func<int, Request> requestOf)
    {
        var generator = new LoadGenerator(WarmUp, Window, ReadClocks);
        var scenario = new Scenario(Case.Name, Case.Callers, requestOf, Callers.Keys.Bytes.Length);
        LoadResult load = PerSecond > 0
            ? await generator.RunPacedAsync(scenario, PerSecond, CancellationToken.None)
            : await generator.RunAsync(scenario, CancellationToken.None);

        var figures = new Dictionary<string, double> { [Figure.PerSecond] = load.PerSecond };
        if (load.Latencies.TotalCount is > 0 and long count)
        {
            figures[Figure.MeanMs] = load.Latencies.GetMean() / TimeSpan.TicksPerMillisecond;
            figures[Figure.P50Ms] = load.Latencies.Percentile(50).TotalMilliseconds;
            figures[Figure.P99Ms] = load.Latencies.Percentile(99).TotalMilliseconds;
            figures[Figure.NodesCpuUs] = load.Processor[0].TotalMicroseconds / count;
            if (!Case.IsEmbedded) figures[Figure.GeneratorCpuUs] = load.Processor[1].TotalMicroseconds / count;
        }

        double others = OthersMeter.Share(Window, load.Processor.Aggregate(TimeSpan.Zero, (sum, time) => sum + time));
        return new Sample(Case.Name, figures, others) { Failed = load.Failed, Error = load.Error };
    }

    public TimeSpan NodesTime() => NodeProcesses.Aggregate(TimeSpan.Zero, (sum, id) => sum + Linux.ProcessorTime(id));

    /// <summary>Writes at least once, so that connection and session exist before the clock starts. Ends at a failure, and returns its reason.</summary>
    private async Task<string?> PrepareAsync(Callers callers, int caller)
    {
        try
        {
            Request put = callers.Put(caller);
            for (int key = caller; key < (Fills ? Callers.Keys.Bytes.Length : Case.Callers); key += Case.Callers) await put(key);
            return null;
        }
        catch (Exception error)
        {
            return $"{error.GetType().Name}: {error.Message}";
        }
    }

    /// <summary>Processor time of the nodes, of the generator unless it is one of them, and of no process.</summary>
    private TimeSpan[] ReadClocks() => [NodesTime(), Case.IsEmbedded ? TimeSpan.Zero : Linux.ProcessorTime(Environment.ProcessId), Linux.IdleTime];
}
