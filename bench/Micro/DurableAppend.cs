using BenchmarkDotNet.Attributes;
using DEngine.Bench.Workloads;

namespace DEngine.Bench.Micro;

/// <summary>
/// Measures appends to logs on disk. Both kinds of log are measured in one run, which gives their ratio. The logs are in the temporary directory, so an
/// in-memory file system there would make syncs free.
/// </summary>
[MemoryDiagnoser]
public class DurableAppend : IDisposable
{
    private LogSync? _log;

    /// <summary>Whether to use the log on FASTER instead of the write-ahead log.</summary>
    [Params(false, true)]
    public bool IsFaster { get; set; }

    /// <summary>Sets up the pattern of DiskFirst with one writer.</summary>
    [GlobalSetup(Target = nameof(EntryAndSync))]
    public void SetUpEntry() => _log = new LogSync(batches: 1, entriesPerBatch: 1, IsFaster);

    /// <summary>Sets up the pattern of DiskFirst with many writers, in which 100 entries are batched in one pass.</summary>
    [GlobalSetup(Target = nameof(BatchOf100AndSync))]
    public void SetUpBatch() => _log = new LogSync(batches: 1, Sizes.SyncThreshold, IsFaster);

    /// <summary>
    /// Sets up a pattern in which each entry is written immediately and the log is synced after every 100. That corresponds to a flush threshold of 100, or a
    /// flush interval in which that many entries arrive.
    /// </summary>
    [GlobalSetup(Target = nameof(HundredEntriesAndSync))]
    public void SetUpHundred() => _log = new LogSync(Sizes.SyncThreshold, entriesPerBatch: 1, IsFaster);

    [GlobalCleanup]
    public void Dispose()
    {
        _log?.Dispose();
        GC.SuppressFinalize(this);
    }

    [Benchmark]
    public void EntryAndSync() => _log!.Run();

    [Benchmark(OperationsPerInvoke = Sizes.SyncThreshold)]
    public void BatchOf100AndSync() => _log!.Run();

    [Benchmark(OperationsPerInvoke = Sizes.SyncThreshold)]
    public void HundredEntriesAndSync() => _log!.Run();
}
