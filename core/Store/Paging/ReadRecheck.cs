using DEngine.Core.Snapshots;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>Reads again what the system has refused to read of the pages. After a few such jobs, a value that still fails is one of <see cref="IPagedStore.Lost"/>.</summary>
internal abstract class ReadRecheck : StoreJob
{
    public override bool IsLong => true;

    /// <summary>Names an error that stays, in a page that can be written again from memory; null: none was found.</summary>
    public string? Rewritten { get; protected set; }
}
