using BenchmarkDotNet.Attributes;
using DEngine.Bench.Cluster;
using DEngine.Configuration;
using DEngine.Protocol.Primitives;

namespace DEngine.Bench.Micro;

/// <summary>When a put counts as kept.</summary>
public enum KeptWhen
{
    /// <summary>DiskFirst: synced.</summary>
    Synced,

    /// <summary>MemFirst, synced at once behind the acknowledgement.</summary>
    FlushedAtOnce,

    /// <summary>MemFirst, synced behind 100 entries or 20 ms: the defaults of a batch.</summary>
    FlushedBy100,

    /// <summary>MemFirst, synced behind 1,000 entries or 100 ms.</summary>
    FlushedBy1000,

    /// <summary>MemFirst, synced every 2 ms: the threshold of 5,000 entries is never reached.</summary>
    FlushedEvery2Ms,
}

/// <summary>
/// Acknowledged puts of one engine, without a network, by persistence strategy and flush policy. Its data is in the directory for temporary files: a file
/// system in memory there would make a sync free.
/// </summary>
[MedianColumn]
[MemoryDiagnoser]
public class AcknowledgedPuts : IDisposable
{
    internal const int Puts = 1_000;

    private SingleEngine _engine = null!;

    [ParamsAllValues]
    public KeptWhen Kept { get; set; }

    /// <summary>Each with one put under way at a time.</summary>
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
