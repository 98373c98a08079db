namespace DEngine.Core.Persistence;

/// <summary>
/// Accepts the data that a node needs to make durable. In production, a disk thread drives an <see cref="ILogStorage"/> and combines all pending batches under
/// one sync. In the simulator, the event queue does this.
/// </summary>
internal interface IPersistence
{
    /// <summary>
    /// Takes ownership of a batch, and returns immediately. The event loop later calls <c>Node.OnPersisted(ticket)</c>, in ticket order. A completed ticket
    /// implies that all earlier ones are complete, so completions may be combined.
    /// </summary>
    void Submit(PersistBatch batch);
}
