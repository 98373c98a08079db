using BenchmarkDotNet.Attributes;
using DEngine.Bench.Workloads;

namespace DEngine.Bench.Micro;

/// <summary>Measures the in-memory log.</summary>
[MemoryDiagnoser]
public class LogAppend
{
    private readonly LogAppendTruncate _log = new();

    [Benchmark]
    public void AppendAndTruncate() => _log.Run();
}
