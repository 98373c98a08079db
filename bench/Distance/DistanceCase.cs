using static DEngine.Bench.Distance.DistantCluster;

namespace DEngine.Bench.Distance;

/// <summary>One row of the benchmark. A single caller is measured by its median latency, and several callers by their throughput.</summary>
/// <param name="Name">The name in the table, and for <c>--cases</c>.</param>
/// <param name="Place">The location of the callers.</param>
/// <param name="Callers">The number of callers. Each waits for its response, and every ten share a connection.</param>
/// <param name="Requests">The total number of requests of all callers in one turn.</param>
/// <param name="Send">Sends one request.</param>
/// <param name="LimitMs">
/// The total time, in milliseconds, of the round trips that a single request needs at least, or null for a case with several callers.
/// </param>
internal sealed record DistanceCase(string Name, Place Place, int Callers, int Requests, Func<IStoreConnection, Task> Send, int? LimitMs = null)
{
    private const int HistoryEvents = 1000;

    private static readonly byte[] Written = [.. "written"u8], Read = [.. "read"u8], ReadLarge = [.. "large"u8], History = [.. "history"u8];
    private static readonly byte[] Small = ValueOf(256), Medium = ValueOf(2_000), Large = ValueOf(1_000_000);

    public static IReadOnlyList<DistanceCase> All { get; } =
    [
        // This case comes first, because etcd reads the later history of all keys for it.
        new("watch of 2 MB of history from afar", Place.Afar, 1, 2, store => store.WatchAsync(History, fromRevision: 1, HistoryEvents), AfarMs),
        new("put at the leader", Place.Leader, 1, 20, Put, PeersMs),
        new("put at a follower", Place.Follower, 1, 15, Put, 2 * PeersMs),
        new("read at the leader", Place.Leader, 1, 20, Get, PeersMs),
        new("read at a follower", Place.Follower, 1, 20, Get, PeersMs),
        new("new watch at the leader", Place.Leader, 1, 20, Watch, 0),
        new("new watch at a follower", Place.Follower, 1, 20, Watch, 0),
        new("puts of 100 callers at the leader", Place.Leader, 100, 1500, Put),
        new("puts of 100 callers at a follower", Place.Follower, 100, 1500, Put),
        new("reads of 100 callers at the leader", Place.Leader, 100, 2000, Get),
        new("reads of 100 callers at a follower", Place.Follower, 100, 2000, Get),
        new("put of 1 MB from afar", Place.Afar, 1, 3, store => store.PutAsync(Written, Large), AfarMs + PeersMs),
        new("read of 1 MB from afar", Place.Afar, 1, 3, store => store.GetAsync(ReadLarge, Large.Length), AfarMs + PeersMs),
        new("puts of 1 MB by 8 callers from afar", Place.Afar, 8, 24, store => store.PutAsync(Written, Large)),
    ];

    /// <summary>Writes what the cases read.</summary>
    public static async Task FillAsync(IStoreConnection store)
    {
        await Task.WhenAll(store.PutAsync(Read, Small), store.PutAsync(ReadLarge, Large));
        foreach (int[] together in Enumerable.Range(0, HistoryEvents).Chunk(100)) await Task.WhenAll(together.Select(_ => store.PutAsync(History, Medium)));
    }

    private static Task Put(IStoreConnection store) => store.PutAsync(Written, Small);

    private static Task Get(IStoreConnection store) => store.GetAsync(Read, Small.Length);

    private static Task Watch(IStoreConnection store) => store.WatchAsync(Read, fromRevision: 0, events: 0);

    private static byte[] ValueOf(int bytes)
    {
        byte[] value = new byte[bytes];
        new Random(0).NextBytes(value);
        return value;
    }
}
