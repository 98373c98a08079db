using DEngine.Network.Access;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Quotas;
using DEngine.Store;
using DEngine.Tls;

namespace DEngine.Quotas;

/// <summary>Sets and deletes quotas for an administrator, whose permission is checked again when the log entry is applied.</summary>
internal static class QuotaAdmin
{
    /// <summary>Sets the limits that the quota names, and leaves its other limits as they are.</summary>
    public static async Task SetAsync(NodeStore store, Caller caller, Quota quota, CancellationToken cancellationToken)
    {
        if (!quota.HasLimit)
            throw new InvalidRequestException(
                "The quota has no limit. For a user, specify a limit on requests per second or on leases. For a prefix, specify a limit on bytes or on keys.");
        await CheckAsync(store, quota, cancellationToken).ConfigureAwait(false);

        // A quota with a misspelled name would silently limit no one.
        if (quota.Kind == QuotaKind.User && store.Service.Access.State.FindUser(quota.Name) is null)
            throw new InvalidRequestException(
                $"There is no user \"{CertificateChecks.Show(quota.Name)}\". `dengine user list` shows the users.", ErrorCodes.UserNotFound);
        if (!await ChangeAsync(store, caller, quota, cancellationToken).ConfigureAwait(false))
            throw new InvalidRequestException($"The cluster is at its limit of {Quota.CountMax} quotas. Delete one first: `dengine quota list` shows them.");
    }

    /// <returns>False if there was no such quota.</returns>
    public static async Task<bool> DeleteAsync(NodeStore store, Caller caller, QuotaKind kind, string name, CancellationToken cancellationToken)
    {
        var deletion = new Quota(kind, name);
        await CheckAsync(store, deletion, cancellationToken).ConfigureAwait(false);
        return await ChangeAsync(store, caller, deletion, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Validates a quota change, and catches up, so that a user who was just added through another node is found.</summary>
    private static async Task CheckAsync(NodeStore store, Quota change, CancellationToken cancellationToken)
    {
        if (change.ValidationError is { } error) throw new InvalidRequestException(error);
        _ = await store.Service.CatchUpAsync(cancellationToken).ConfigureAwait(false);
    }

    private static async Task<bool> ChangeAsync(NodeStore store, Caller caller, Quota change, CancellationToken cancellationToken)
    {
        byte[]? reply = await StoreCalls.ChannelOf(store.ClientFor(caller))!.ExecuteAsync(QuotaCommand.Encode(change), cancellationToken).ConfigureAwait(false);
        return StoreReply.TryRead(reply)?.Succeeded ?? throw StoreErrors.UpgradeRequired();
    }
}
