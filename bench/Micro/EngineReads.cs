using BenchmarkDotNet.Attributes;
using DEngine.Bench.Cluster;
using DEngine.Bench.Workloads;
using DEngine.Protocol.Messages;

namespace DEngine.Bench.Micro;

/// <summary>
/// Measures one caller's reads among 10,000 keys of a single engine. A linearizable read needs no other node here. <see cref="RaftNodeStep"/> measures the
/// confirmation round.
/// </summary>
[MemoryDiagnoser]
public class EngineReads : IDisposable
{
    private const int Reads = 1_000;

    private readonly Random _keys = new(1);
    private SingleEngine _engine = null!;

    [Params(ReadConsistency.Eventual, ReadConsistency.Lease, ReadConsistency.Linearizable)]
    public ReadConsistency Consistency { get; set; }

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

    [Benchmark(OperationsPerInvoke = Reads)]
    public async Task GetAsync()
    {
        for (int i = 0; i < Reads; i++)
        {
            if (await _engine.Client.GetAsync(Keys.Default.Bytes[_keys.Next(Sizes.Keys)], Consistency) is null)
                throw new InvalidDataException("A read did not find the value that was written.");
        }
    }
}
