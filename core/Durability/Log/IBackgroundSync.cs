namespace DEngine.Core.Persistence;

/// <summary>A log that takes further writes while it is being synced, so that memory-first acknowledgements do not wait for the device.</summary>
internal interface IBackgroundSync
{
    /// <summary>Begins to make everything written so far durable. Whatever else has to sync before <see cref="EndSync"/> waits for the thread first.</summary>
    /// <exception cref="IOException">The log has failed before.</exception>
    void BeginSync(ISyncThread thread);

    /// <summary>Waits for that sync, unless another one has: what was written before it began is durable.</summary>
    /// <exception cref="IOException">As <see cref="ILogStorage.Sync"/>.</exception>
    void EndSync();
}

/// <summary>Where a sync blocks in place of the log's own thread, which calls all members. One sync at a time.</summary>
internal interface ISyncThread
{
    /// <summary><see cref="Wait"/> would return at once.</summary>
    bool IsDone { get; }

    void Begin(Action sync);

    /// <summary>Returns when the sync has, and throws what that has thrown.</summary>
    void Wait();
}
