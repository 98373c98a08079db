using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Quotas;
using DEngine.Network.Service;
using DEngine.Protocol.Quotas;

namespace DEngine.Quotas;

/// <summary>One limit of a quota, and its current usage.</summary>
/// <param name="Kind">The kind of quota.</param>
/// <param name="Name">The quota's user or prefix.</param>
/// <param name="Resource">The limit's name in JSON and in metrics.</param>
/// <param name="Limit">The configured limit.</param>
/// <param name="Used">The current usage. For a rate, this is the last full second on this node.</param>
internal sealed record QuotaUse(QuotaKind Kind, string Name, string Resource, long Limit, long Used);

/// <summary>Lists every quota limit as this node has applied it, for <c>dengine quota list</c> and the metrics. Thread-safe.</summary>
internal static class QuotaReport
{
    public const string RequestsPerSecond = "requests_per_second", Leases = "leases", Bytes = "bytes", Keys = "keys";

    public static IEnumerable<QuotaUse> Of(StoreService service)
    {
        PublishedRoot root = service.Store?.Newest ?? PublishedRoot.Initial;
        foreach (Quota user in root.Quotas.Users.Values)
        {
            if (user.RequestsPerSecond is { } rate) yield return new(user.Kind, user.Name, RequestsPerSecond, rate, service.Rates.RateOf(user.Name));
            if (user.Leases is { } leases) yield return new(user.Kind, user.Name, Leases, leases, root.LeasesByOwner.GetValueOrDefault(user.Name));
        }

        foreach ((Quota prefix, PrefixUsage use) in root.Quotas.Prefixes)
        {
            if (prefix.Bytes is { } bytes) yield return new(prefix.Kind, prefix.Name, Bytes, bytes, use.Bytes);
            if (prefix.Keys is { } keys) yield return new(prefix.Kind, prefix.Name, Keys, keys, use.Keys);
        }
    }
}
