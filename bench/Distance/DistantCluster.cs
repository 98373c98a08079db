using DEngine.Bench.Etcd.Systems;

namespace DEngine.Bench.Distance;

/// <summary>The location of a caller: next to the leader, next to a follower, or far from the leader that it uses.</summary>
internal enum Place { Leader, Follower, Afar }

/// <summary>Three nodes with default settings that reach each other through <see cref="DelayingRelay"/>s. The first one leads.</summary>
internal sealed class DistantCluster : IDisposable
{
    public const int PeersMs = 10, AfarMs = 70;

    private readonly Dictionary<(string Endpoint, int RoundTripMs), DelayingRelay> _relays = [];
    private readonly NodeGroup _group;

    public DistantCluster(Product product, DirectoryInfo data) => _group = new NodeGroup(product, data, 3, routeTo: endpoint => RelayTo(endpoint, PeersMs));

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        await _group.StartAsync(cancellationToken);
        await _group.MakeFirstNodeLeaderAsync(cancellationToken);
    }

    public string EndpointAt(Place place) => place == Place.Afar ? RelayTo(_group.Endpoints[0], AfarMs) : _group.Endpoints[place == Place.Leader ? 0 : 1];

    /// <exception cref="IOException">The leader has changed, so the callers were not at the location that their case specifies.</exception>
    public async Task CheckLeaderAsync(CancellationToken cancellationToken)
    {
        if (await _group.FindLeaderAsync(cancellationToken) != 0) throw new IOException($"The leader of {_group.Product.Name} has changed.");
    }

    /// <inheritdoc cref="NodeGroup.SettleAsync"/>
    public Task SettleAsync(CancellationToken cancellationToken) => _group.SettleAsync(cancellationToken);

    public void Dispose()
    {
        _group.Dispose();
        foreach (DelayingRelay relay in _relays.Values) relay.Dispose();
    }

    private string RelayTo(string endpoint, int roundTripMs)
    {
        if (!_relays.TryGetValue((endpoint, roundTripMs), out DelayingRelay? relay))
            relay = _relays[(endpoint, roundTripMs)] = new DelayingRelay(endpoint, TimeSpan.FromMilliseconds(roundTripMs));
        return relay.Endpoint;
    }
}
