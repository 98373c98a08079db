using DEngine.Network.Access;
using DEngine.Network.Limits;
using Microsoft.AspNetCore.Http.Features;

namespace DEngine.Server.Http;

/// <summary>
/// Tracks long-running HTTP requests by owner. At the limit, the newest request of the owner with the most requests can be aborted to admit another owner's
/// request. Thread-safe.
/// </summary>
internal sealed class WaitingRequests
{
    private readonly Lock _gate = new();
    private readonly Shares<Owner, Slot> _shares = new();

    /// <returns>
    /// The slot, which must be disposed before the request ends, or null if <paramref name="countMax"/> requests are open and none can be evicted.
    /// </returns>
    public IDisposable? TryAdd(HttpContext context, Caller caller, AccessGate access, int countMax)
    {
        (Slot place, Owner owner) = (new(this, context.Features.GetRequiredFeature<IHttpRequestLifetimeFeature>()), access.OwnerOf(caller));
        lock (_gate)
        {
            if (_shares.Count >= countMax && !TryEvictFor(caller, access)) return null;
            _shares.Add(owner, place);
            return place;
        }
    }

    /// <summary>Tries to evict a request to make room for the caller's. If authentication is enabled, an unauthenticated caller evicts nothing.</summary>
    private bool TryEvictFor(Caller caller, AccessGate access)
    {
        Owner owner = access.OwnerOf(caller);
        if (access.IsEnabled && owner.User is null) return false;

        // The abort happens under the lock, because Kestrel reuses the feature object for the next request as soon as this request has released its slot.
        lock (_gate)
        {
            if (_shares.FindToEvict(owner) is not { } evicted) return false;
            _shares.Remove(evicted);
            evicted.Abort();
            return true;
        }
    }

    private sealed class Slot(WaitingRequests requests, IHttpRequestLifetimeFeature request) : IDisposable
    {
        public void Abort() => request.Abort();

        public void Dispose()
        {
            lock (requests._gate) requests._shares.Remove(this);
        }
    }
}
