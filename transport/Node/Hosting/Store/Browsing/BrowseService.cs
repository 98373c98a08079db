using DEngine.Core.Service;
using DEngine.Core.StateMachine.Access;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Network.Access;
using DEngine.Network.Service;
using DEngine.Protocol.Access;
using DEngine.Protocol.Messages;

namespace DEngine.Store.Browsing;

/// <summary>Lists for the live page, which show each caller what it may read.</summary>
internal readonly struct BrowseService(StoreService service)
{
    private const string Operation = "browse";

    /// <summary>Any user may ask for a list that walks all leases. However many do, that takes one thread of the pool from the process.</summary>
    private static readonly SemaphoreSlim Listing = new(1);

    /// <summary>An eventual read where the configuration allows one, so that keys can be looked at while there is no leader.</summary>
    /// <param name="caller">Sees what it may read.</param>
    /// <param name="key">Refuse the caller unless it may read this one; null: any user may ask.</param>
    /// <param name="list">Must not keep the browser.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    public async Task<T> BrowseAsync<T>(Caller caller, byte[]? key, Func<StoreBrowser, T> list, CancellationToken cancellationToken)
    {
        IStore store = service.Store ?? throw RequestErrors.NoStore();
        StoreRequest request = key is null ? StoreRequest.OfUser(Operation) : StoreRequest.Showing(KeyRange.Key(key), Operation);
        _ = await service.Rates.DemandAsync(new RequestContext(caller), bytes: 0, cancellationToken).ConfigureAwait(false);
        _ = await service.Access.DemandAsync(caller, request, cancellationToken).ConfigureAwait(false);
        _ = await service.ConfirmAsync(service.Reads.Of(ReadConsistency.Eventual), cancellationToken).ConfigureAwait(false);
        await Listing.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            // The rights are taken after the state, so that they are never the older of the two.
            return store.Read(this, (root, browsing) =>
            {
                (Rights rights, KeyInterval[] readable) = browsing.RightsOf(caller);
                return list(new StoreBrowser(root, rights, readable));
            });
        }
        catch (ObjectDisposedException closed)
        {
            throw RequestErrors.OfUnavailableStore(closed);
        }
        finally
        {
            Listing.Release();
        }
    }

    public KeyInterval[] ReadableBy(Caller caller) => RightsOf(caller).Readable;

    private (Rights Rights, KeyInterval[] Readable) RightsOf(Caller caller)
    {
        AccessState state = service.Access.State;
        CallerMark mark = caller.MarkIn(state);
        Rights rights = state.RightsOf(mark) ?? throw service.Access.Refuse(caller, AccessVerdict.Unauthenticated, StoreRequest.OfUser(Operation));
        IEnumerable<KeyRange> readable = rights.MayRead(KeyRange.All)
            ? [KeyRange.All]
            : state.ViewOf(mark).Roles.SelectMany(static role => role.Permissions).Select(static given => given.Keys).Where(rights.MayRead).Order(KeySet.Order);
        return (rights, [.. readable.Select(static keys => new KeyInterval(keys.Start, keys.IsSingleKey ? (byte[])[.. keys.Start.Span, 0] : keys.End))]);
    }
}
