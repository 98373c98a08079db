using DEngine.Engine;

namespace DEngine.Store;

/// <content>For a client with a read policy of its own.</content>
internal sealed partial class StoreService
{
    public StoreService ReadingThrough(EngineClient client) => new(store, client) { Watches = Watches };
}
