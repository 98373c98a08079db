namespace DEngine.Core.Snapshots;

/// <summary>
/// Accepts a node's snapshot requests. A dedicated thread executes them in production, and the event queue does in the simulator. Neither blocks the log's
/// writes or the event loop.
/// </summary>
internal interface ISnapshotPort
{
    /// <summary>
    /// Takes ownership of a request, and returns immediately. The event loop later calls <c>Node.OnSnapshot</c>. Requests of the same kind are executed
    /// in the order in which they were submitted.
    /// </summary>
    void Submit(SnapshotRequest request);
}
