using DEngine.Core.StateMachine.Access;
using DEngine.Engine;
using DEngine.Network.Access;
using DEngine.Protocol.Access;
using DEngine.Protocol.Messages;
using DEngine.Store.Browsing;

namespace DEngine.Store;

/// <content>Lists for the live page.</content>
internal sealed partial class StoreService
{
    /// <summary>Any user may ask for a list that walks all leases. However many do, that takes one thread of the pool from the process.</summary>
    private static readonly SemaphoreSlim Listing = new(1);

    /// <summary>An eventual read where the configuration allows one, so that keys can be looked at while there is no leader.</summary>
    /// <param name="caller">Sees what it may read.</param>
    /// <param name="key">Refuse the caller unless it may read this one; null: any user may ask.</param>
    /// <param name="list">Must not keep the browser.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    public async Task<T> BrowseAsync<T>(Caller caller, byte[]? key, Func<StoreBrowser, T> list, CancellationToken cancellationToken)
    {
        _ = Store;
        if (key is null) await Access.DemandLoginAsync(caller, "browse", cancellationToken).ConfigureAwait(false);
        else await Access.DemandAsync(caller, "browse", KeyRange.Key(key), static (rights, keys) => rights.MayRead(keys), cancellationToken).ConfigureAwait(false);
        await reads.ConfirmAsync(reads.ConsistencyOf(ReadConsistency.Eventual), cancellationToken).ConfigureAwait(false);
        await Listing.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            // The rights are taken after the state, so that they are never the older of the two.
            return Store.Read(caller, (root, asking) =>
            {
                (Rights rights, KeyInterval[] readable) = RightsOf(asking);
                return list(new StoreBrowser(root, rights, readable));
            });
        }
        catch (ObjectDisposedException)
        {
            throw new NotReadyException(NodeCondition.Stopped);
        }
        finally
        {
            Listing.Release();
        }
    }

    public KeyInterval[] ReadableBy(Caller caller) => RightsOf(caller).Readable;

    private (Rights Rights, KeyInterval[] Readable) RightsOf(Caller caller)
    {
        AccessState state = Access.State;
        CallerMark mark = caller.MarkIn(state);
        Rights rights = state.RightsOf(mark) ?? throw Access.Refuse(caller, AccessVerdict.Unauthenticated, new("browse"));
        IEnumerable<KeyRange> readable = rights.MayRead(KeyRange.All)
            ? [KeyRange.All]
            : state.ViewOf(mark).Roles.SelectMany(static role => role.Permissions).Select(static given => given.Keys).Where(rights.MayRead).Order(KeySet.Order);
        return (rights, [.. readable.Select(static keys => new KeyInterval(keys.Start, keys.IsSingleKey ? (byte[])[.. keys.Start.Span, 0] : keys.End))]);
    }
}
