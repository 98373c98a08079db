using System.Runtime.CompilerServices;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Threads;

namespace DEngine.Store;

/// <content>Leases.</content>
internal sealed partial class StoreCalls
{
    /// <summary>
    /// Returned in place of a time to live when the lease must be renewed individually. This happens when the whole batch fails because the caller has no
    /// permission to renew one of its leases, which must not cause the other leases to be lost.
    /// </summary>
    private const long RenewAlone = -1;

    private RenewalBatcher? _renewals;

    private RenewalBatcher Renewals =>
        _renewals ?? LazyInitializer.EnsureInitialized(ref _renewals, () => new RenewalBatcher(SendRenewalsAsync, TimerThread.Shared));

    public async Call<LeaseInfo> GrantLeaseAsync(TimeSpan timeToLive, long id, CancellationToken cancellationToken)
    {
        ThrowIf(TxnRules.Validate(timeToLive));
        long timeToLiveMs = TxnCodec.Milliseconds(timeToLive);
        StoreReply reply = await ExecuteAsync(new StoreCommand.Grant(id, timeToLiveMs).Encode(), cancellationToken);
        return LeaseWithFullTimeToLive(reply.Detail, timeToLiveMs) with { KeyCount = 0, Origin = new(channel) };
    }

    public async Call<LeaseInfo?> RenewLeaseAsync(long id, CancellationToken cancellationToken) =>
        await FinishRenewalAsync(id, await Renewals.RenewAsync(id, cancellationToken), cancellationToken);

    /// <summary>
    /// Renews a lease, without throwing if its batch fails. In an outage, thousands of renewals fail at the same time on the timer thread, and their exceptions
    /// would delay the loss notifications and reconnections that are due.
    /// </summary>
    /// <returns>Whether the lease exists, or null if the store has not confirmed either way.</returns>
    public async Call<bool?> TryRenewLeaseAsync(long id, CancellationToken cancellationToken)
    {
        Task<long> batched = Renewals.RenewAsync(id, cancellationToken).AsTask();
        if (!await Call.After(batched)) return null;
        return await FinishRenewalAsync(id, await Call.Of(batched), cancellationToken) is not null;
    }

    public async Call<bool> RevokeLeaseAsync(long id, CancellationToken cancellationToken) =>
        (await TryExecuteAsync(new StoreCommand.Revoke(id).Encode(), cancellationToken)).Status == StoreStatus.Ok;

    public async Call<LeaseInfo?> GetLeaseAsync(long id, bool withKeys, CancellationToken cancellationToken)
    {
        List<ReadOnlyMemory<byte>> keys = [];
        while (true)
        {
            var query = new StoreQuery.Lease(id, withKeys ? keys.LastOrDefault() : default(ReadOnlyMemory<byte>?));
            StoreResponse response = await QueryAsync(query, ReadConsistency.Linearizable, cancellationToken);
            if (response.Leases is not [var lease]) return null;
            keys.AddRange(lease.Keys);
            if (!response.More) return lease with { Keys = keys };
        }
    }

    public async IAsyncEnumerable<LeaseInfo> ListLeasesAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        for (long fromId = long.MinValue; ;)
        {
            StoreResponse response = await QueryAsync(new StoreQuery.Leases(fromId), ReadConsistency.Linearizable, cancellationToken);
            foreach (LeaseInfo lease in response.Leases) yield return lease;
            if (!response.More) yield break;
            fromId = response.Leases[^1].Id + 1;
        }
    }

    private async Call<LeaseInfo?> FinishRenewalAsync(long id, long timeToLiveMs, CancellationToken cancellationToken)
    {
        if (timeToLiveMs == RenewAlone) timeToLiveMs = (await ExecuteAsync(new StoreCommand.Renew([id]).Encode(), cancellationToken)).Detail;
        return timeToLiveMs == 0 ? null : LeaseWithFullTimeToLive(id, timeToLiveMs);
    }

    private async Call<long[]> SendRenewalsAsync(long[] ids, CancellationToken cancellationToken)
    {
        try
        {
            return (await ExecuteAsync(new StoreCommand.Renew(ids).Encode(), cancellationToken)).Numbers;
        }
        catch (PermissionDeniedException) when (ids.Length > 1)
        {
            return Array.ConvertAll(ids, static _ => RenewAlone);
        }
    }

    private static LeaseInfo LeaseWithFullTimeToLive(long id, long timeToLiveMs) =>
        new(id, TimeSpan.FromMilliseconds(timeToLiveMs), TimeSpan.FromMilliseconds(timeToLiveMs));
}
