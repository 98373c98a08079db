using DEngine.Core.Service;
using DEngine.Core.StateMachine.Access;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Network.Access;
using DEngine.Network.Service;
using DEngine.Protocol.Access;
using DEngine.Protocol.Messages;

namespace DEngine.Store.Browsing;

/// <summary>Produces the lists for the web UI, which show each caller only what it may read.</summary>
internal readonly struct BrowseService(StoreService service)
{
    private const string Operation = "browse";

    /// <summary>
    /// Allows one listing at a time. Any user may request a list that scans all leases, and however many do, they occupy only one of the process's thread pool
    /// threads.
    /// </summary>
    private static readonly SemaphoreSlim Listing = new(1);

    private ulong Branch => service.Loop.Counters.Members.History.Branch;

    /// <summary>Produces a list. It uses an eventual read if the configuration allows that, so that keys can be browsed while there is no leader.</summary>
    /// <param name="caller">The caller, who sees only what it may read.</param>
    /// <param name="key">A key that the caller must be allowed to read, or null if any user may make the request.</param>
    /// <param name="list">Builds the list. It must not keep a reference to the browser.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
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
            // Permissions are read after the state, so that they are never older than the state.
            return store.Read(this, (root, browsing) =>
            {
                (UserPermissions permissions, KeyInterval[] readable) = browsing.PermissionsOf(caller);
                return list(new StoreBrowser(root, permissions, readable, browsing.Branch));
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

    public KeyInterval[] ReadableBy(Caller caller) => PermissionsOf(caller).Readable;

    private (UserPermissions Rights, KeyInterval[] Readable) PermissionsOf(Caller caller)
    {
        AccessState state = service.Access.State;
        CallerMark mark = caller.MarkIn(state);
        UserPermissions permissions = state.PermissionsOf(mark)
            ?? throw service.Access.Reject(caller, AccessCheckResult.Unauthenticated, StoreRequest.OfUser(Operation));
        IEnumerable<KeyRange> readable = permissions.MayRead(KeyRange.All)
            ? [KeyRange.All]
            : state.ViewOf(mark).Roles.SelectMany(static role => role.Permissions)
                .Select(static given => given.Keys).Where(permissions.MayRead).Order(KeySet.Order);
        return (permissions, [.. readable.Select(static keys => new KeyInterval(keys.Start, keys.IsSingleKey ? (byte[])[.. keys.Start.Span, 0] : keys.End))]);
    }
}
