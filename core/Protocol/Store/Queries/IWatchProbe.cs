namespace DEngine.Protocol.KeyValue;

/// <summary>Lets a reader inside the node ask how far its watch is, without waiting for the next progress batch.</summary>
internal interface IWatchProbe
{
    /// <param name="wake">A thread-safe callback that makes the watch read the latest state, and then call <see cref="OnCaughtUp"/>.</param>
    /// <param name="storeRevision">The store's revision when the watch began. A watch from now delivers exactly the changes after it.</param>
    void OnOpened(Action wake, long storeRevision);

    /// <summary>
    /// Reports that the batches up to <paramref name="last"/> were read together, and will be delivered without a wait between them. Called on the reader's
    /// task.
    /// </summary>
    void OnRead(WatchBatch last);

    /// <summary>Returns whether the reader, which has every change up to this revision, needs a progress batch. Called on its task after each read.</summary>
    bool NeedsProgress(long revision);

    /// <summary>Reports that the reader has finished processing every batch up to this revision. Called on the reader's task.</summary>
    void OnCaughtUp(long revision);
}
