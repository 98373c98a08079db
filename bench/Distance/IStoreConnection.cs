namespace DEngine.Bench.Distance;

/// <summary>One connection to a node, by one of the clients that are compared. Each call checks its answer.</summary>
internal interface IStoreConnection : IAsyncDisposable
{
    Task PutAsync(byte[] key, byte[] value);

    /// <summary>Linearizable.</summary>
    Task GetAsync(byte[] key, int valueBytes);

    /// <summary>Opens a watch, waits for its confirmation and for so many events, and ends it. One at a time.</summary>
    /// <param name="key">To watch.</param>
    /// <param name="fromRevision">0: from now on.</param>
    /// <param name="events">To wait for.</param>
    Task WatchAsync(byte[] key, long fromRevision, int events);
}
