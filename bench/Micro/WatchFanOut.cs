using BenchmarkDotNet.Attributes;
using DEngine.Bench.Cluster;

namespace DEngine.Bench.Micro;

/// <summary>Measures the time from a put on one MemFirst engine until every watch of its key has received the event.</summary>
[MemoryDiagnoser]
public class WatchFanOut : IDisposable
{
    private SingleEngine _engine = null!;
    private IAsyncEnumerator<WatchBatch>[] _watches = [];

    [Params(1, 100, 1_000)]
    public int Watches { get; set; }

    [GlobalSetup]
    public void Start()
    {
        _engine = new SingleEngine();
        var options = new KeyWatchOptions { WithProgress = true };
        _watches = [.. Enumerable.Range(0, Watches).Select(_ => _engine.Client.WatchAsync(KeyRange.Key(Keys.Default.Bytes[0]), options).GetAsyncEnumerator())];

        // A watch has started once its first progress notification has arrived.
        foreach (IAsyncEnumerator<WatchBatch> watch in _watches) watch.MoveNextAsync().AsTask().GetAwaiter().GetResult();
    }

    [GlobalCleanup]
    public void Dispose()
    {
        foreach (IAsyncEnumerator<WatchBatch> watch in _watches) watch.DisposeAsync().AsTask().GetAwaiter().GetResult();
        _engine.Dispose();
        GC.SuppressFinalize(this);
    }

    [Benchmark]
    public async Task PutUntilAllHaveItAsync()
    {
        Task arrived = Task.WhenAll(_watches.Select(NextEventAsync));
        await _engine.Client.PutAsync(Keys.Default.Bytes[0], Keys.Default.Value);
        await arrived;
    }

    private static async Task NextEventAsync(IAsyncEnumerator<WatchBatch> watch)
    {
        do
        {
            if (!await watch.MoveNextAsync()) throw new InvalidDataException("A watch ended without a reason.");
        }
        while (watch.Current.Events.Count == 0);
    }
}
