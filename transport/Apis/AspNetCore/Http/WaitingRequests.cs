using DEngine.Network.Access;
using DEngine.Network.Limits;
using Microsoft.AspNetCore.Http.Features;

namespace DEngine.Server.Http;

/// <summary>Requests of HTTP that stay open for long, by owner. The newest one of the owner that has most is aborted for another's request. Any thread.</summary>
internal sealed class WaitingRequests
{
    private readonly Lock _gate = new();
    private readonly Shares<Owner, Place> _shares = new();

    /// <returns>To be disposed of before the request ends. Null: so many are open, and none gives way.</returns>
    public IDisposable? TryAdd(HttpContext context, Caller caller, AccessGate access, int countMax)
    {
        (Place place, Owner owner) = (new(this, context.Features.GetRequiredFeature<IHttpRequestLifetimeFeature>()), access.OwnerOf(caller));
        lock (_gate)
        {
            if (_shares.Count >= countMax && !TryEvictFor(caller, access)) return null;
            _shares.Add(owner, place);
            return place;
        }
    }

    /// <summary>A caller that lacks a required login evicts nothing.</summary>
    private bool TryEvictFor(Caller caller, AccessGate access)
    {
        Owner owner = access.OwnerOf(caller);
        if (access.IsEnabled && owner.User is null) return false;

        // Under the gate, because Kestrel uses the same feature for the next request as soon as this one has left its place.
        lock (_gate)
        {
            if (_shares.FindToEvict(owner) is not { } evicted) return false;
            _shares.Remove(evicted);
            evicted.Abort();
            return true;
        }
    }

    private sealed class Place(WaitingRequests requests, IHttpRequestLifetimeFeature request) : IDisposable
    {
        public void Abort() => request.Abort();

        public void Dispose()
        {
            lock (requests._gate) requests._shares.Remove(this);
        }
    }
}
