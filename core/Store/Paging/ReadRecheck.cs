using DEngine.Core.Snapshots;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// A job that retries the page reads that failed with an I/O error. A value that still fails after a few such jobs is added to <see cref="IPagedStore.Lost"/>.
/// </summary>
internal abstract class ReadRecheck : StoreJob
{
    public override bool IsLong => true;

    /// <summary>A description of a persistent error in a page that can be rewritten from memory, or null if none was found.</summary>
    public string? Rewritten { get; protected set; }
}
