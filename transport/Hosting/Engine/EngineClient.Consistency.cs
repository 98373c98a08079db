namespace DEngine.Engine;

/// <content>For an API whose protocol fixes the consistency of each read, as etcd's does.</content>
internal sealed partial class EngineClient
{
    private EngineClient? _overriding;

    /// <summary>The same client, whose reads get the consistency that they ask for even if raft.read_consistency.allow_client_override is off.</summary>
    public EngineClient OverridingReadPolicy()
    {
        if (_overriding is { } known) return known;
        EngineClient client = new(_loop, _store, _requests, _clock, _timeout, asked => asked ?? _consistencyOf(null), _leader, _condition, _metrics)
        {
            HasStore = HasStore,
            Access = Access,
            _fence = _fence,
            _caller = _caller,
            _isForRemoteCallers = _isForRemoteCallers,
        };
        client.Service = Service.ReadingThrough(client);
        return _overriding = client;
    }
}
