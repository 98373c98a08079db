using BenchmarkDotNet.Attributes;
using DEngine.Bench.Cluster;

namespace DEngine.Bench.Micro;

/// <summary>Transactions of one comparison and two puts, at one engine with MemFirst.</summary>
[MemoryDiagnoser]
public class EngineTransactions : IDisposable
{
    private const int Transactions = 1_000;

    private SingleEngine _engine = null!;

    /// <summary>The number of writers, each of which has one transaction in progress at a time.</summary>
    [Params(1, 100)]
    public int Writers { get; set; }

    [GlobalSetup]
    public void Start()
    {
        _engine = new SingleEngine();
        _engine.Fill();
    }

    [GlobalCleanup]
    public void Dispose()
    {
        _engine.Dispose();
        GC.SuppressFinalize(this);
    }

    [Benchmark(OperationsPerInvoke = Transactions)]
    public Task CommitAsync() => Task.WhenAll(Enumerable.Range(0, Writers).Select(async writer =>
    {
        Request transact = new KeyValueTarget(_engine.Client).Transact(writer);
        for (int key = writer; key < Transactions; key += Writers) await transact(key);
    }));
}
