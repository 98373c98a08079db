namespace DEngine;

/// <content>The store's revision, for answers that do not come from the store.</content>
public sealed partial class EmbeddedEngine
{
    /// <summary>The revision of the last change that this node has applied; 1 without a store.</summary>
    /// <exception cref="NotReadyException">The node has stopped.</exception>
    internal long StoreRevision => _client.Service.Watches?.Newest.StoreRevision ?? 1;
}
