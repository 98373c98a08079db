using BenchmarkDotNet.Attributes;
using DEngine.Bench.Cluster;
using DEngine.Configuration;
using DEngine.Protocol.Primitives;

namespace DEngine.Bench.Micro;

/// <summary>The persistence strategy and flush policy with which puts are acknowledged.</summary>
public enum KeptWhen
{
    /// <summary>DiskFirst, which syncs a put before it is acknowledged.</summary>
    Synced,

    /// <summary>MemFirst, synced immediately after the acknowledgement.</summary>
    FlushedAtOnce,

    /// <summary>MemFirst, synced after 100 entries or 20 ms, which are the defaults for batching.</summary>
    FlushedBy100,

    /// <summary>MemFirst, synced after 1,000 entries or 100 ms.</summary>
    FlushedBy1000,

    /// <summary>MemFirst, synced every 2 ms. Its threshold of 5,000 entries is never reached.</summary>
    FlushedEvery2Ms,
}

/// <summary>
/// Measures the acknowledged puts of one engine, without a network, for each persistence strategy and flush policy. The data is in the temporary directory, so
/// an in-memory file system there would make syncs free.
/// </summary>
[MedianColumn]
[MemoryDiagnoser]
public class AcknowledgedPuts : IDisposable
{
    internal const int Puts = 1_000;

    private SingleEngine _engine = null!;

    [ParamsAllValues]
    public KeptWhen Kept { get; set; }

    /// <summary>The number of writers, each of which has one put in progress at a time.</summary>
    [Params(1, 100)]
    public int Writers { get; set; }

    [GlobalSetup]
    public void Start() => _engine = new SingleEngine(Persistence());

    [GlobalCleanup]
    public void Dispose()
    {
        _engine.Dispose();
        GC.SuppressFinalize(this);
    }

    [Benchmark(OperationsPerInvoke = Puts)]
    public Task PutAsync() => Task.WhenAll(Enumerable.Range(0, Writers).Select(writer => Task.Run(() => WriteAsync(writer))));

    private async Task WriteAsync(int writer)
    {
        for (int i = writer; i < Puts; i += Writers) await _engine.Client.PutAsync(Keys.Default.Bytes[i], Keys.Default.Value);
    }

    private PersistenceOptions Persistence() => Kept switch
    {
        KeptWhen.Synced => new PersistenceOptions(),
        KeptWhen.FlushedAtOnce => SingleEngine.MemoryFirst(FlushPolicy.Immediate),
        KeptWhen.FlushedBy100 => SingleEngine.MemoryFirst(new FlushPolicy { Batch = new BatchFlush() }),
        KeptWhen.FlushedBy1000 => SingleEngine.MemoryFirst(new FlushPolicy { Batch = new BatchFlush { Threshold = 1_000, IntervalMs = 100 } }),
        KeptWhen.FlushedEvery2Ms => SingleEngine.MemoryFirst(new FlushPolicy { Batch = new BatchFlush { Threshold = 5_000, IntervalMs = 2 } }),
        _ => throw new InvariantViolationException($"unknown strategy {Kept}"),
    };
}
