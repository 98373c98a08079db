namespace DEngine.Core.Persistence;

/// <summary>A log that accepts further writes while it is being synced, so that memory-first acknowledgments do not wait for the device.</summary>
internal interface IBackgroundSync
{
    /// <summary>
    /// Starts making everything written so far durable. Any other operation that has to sync before <see cref="EndSync"/> first waits for the sync thread.
    /// </summary>
    /// <exception cref="IOException">The log has already failed.</exception>
    void BeginSync(ISyncThread thread);

    /// <summary>
    /// Waits for the background sync, unless another sync has already waited for it. Afterward, everything that was written before it began is durable.
    /// </summary>
    /// <exception cref="IOException">The sync failed. See <see cref="ILogStorage.Sync"/>.</exception>
    void EndSync();
}

/// <summary>A thread that runs a blocking sync on behalf of the log's thread, one sync at a time. Only the log's thread calls its members.</summary>
internal interface ISyncThread
{
    /// <summary>Whether <see cref="Wait"/> would return immediately.</summary>
    bool IsDone { get; }

    void Begin(Action sync);

    /// <summary>Waits for the sync to finish, and rethrows any exception from it.</summary>
    void Wait();
}
