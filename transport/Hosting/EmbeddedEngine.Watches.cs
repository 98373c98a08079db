using DEngine.Core.StateMachine.KeyValue;
using DEngine.Store;

namespace DEngine;

/// <content>The node's watches.</content>
public sealed partial class EmbeddedEngine
{
    private WatchHub? StartWatches()
    {
        if (IStoreHolder.StoreIn(_storage.StateMachine) is not { } store) return null;
        var guard = new WatchGuard(_loop, _condition, _clock, TimeSpan.FromMilliseconds(_options.Election.ElectionTimeoutMaxMs));
        return new WatchHub(store, _options.Watch, guard, OnFatal);
    }

    /// <summary>Before HTTP is drained, which would wait for its streams.</summary>
    private void EndWatches() => _client.Service.Watches?.Dispose();
}
