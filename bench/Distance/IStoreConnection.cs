namespace DEngine.Bench.Distance;

/// <summary>One connection to a node, through one of the compared clients. Each call checks its response.</summary>
internal interface IStoreConnection : IAsyncDisposable
{
    Task PutAsync(byte[] key, byte[] value);

    /// <summary>Performs a linearizable read.</summary>
    Task GetAsync(byte[] key, int valueBytes);

    /// <summary>Opens a watch, waits for its confirmation and for the given number of events, and cancels it. Only one watch may be open at a time.</summary>
    /// <param name="key">The key to watch.</param>
    /// <param name="fromRevision">The first revision to watch, or 0 to start from now.</param>
    /// <param name="events">The number of events to wait for.</param>
    Task WatchAsync(byte[] key, long fromRevision, int events);
}
