using BenchmarkDotNet.Attributes;
using DEngine.Bench.Workloads;

namespace DEngine.Bench.Micro;

/// <summary>
/// Measures the cost of consensus itself, without encoding, disk and network. The nodes' logs are never compacted, so every iteration creates new nodes.
/// </summary>
[MemoryDiagnoser]
public class RaftNodeStep
{
    private const int Runs = 5_000;

    private LeaderCommit _commit = new();
    private LeaderRead _read = new();
    private FollowerAppend _one = new(entries: 1);
    private FollowerAppend _sixteen = new(Sizes.AppendEntries);

    [IterationSetup]
    public void SetUp()
    {
        _commit = new LeaderCommit();
        _read = new LeaderRead();
        _one = new FollowerAppend(entries: 1);
        _sixteen = new FollowerAppend(Sizes.AppendEntries);
    }

    [Benchmark(OperationsPerInvoke = Runs)]
    public void CommitOneEntry()
    {
        for (int i = 0; i < Runs; i++) _commit.Run();
    }

    [Benchmark(OperationsPerInvoke = Runs)]
    public void ConfirmOneRead()
    {
        for (int i = 0; i < Runs; i++) _read.Run();
    }

    [Benchmark(OperationsPerInvoke = Runs)]
    public void FollowAppendOf1()
    {
        for (int i = 0; i < Runs; i++) _one.Run();
    }

    [Benchmark(OperationsPerInvoke = Runs)]
    public void FollowAppendOf16()
    {
        for (int i = 0; i < Runs; i++) _sixteen.Run();
    }
}
