using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;

namespace DEngine.Core.StateMachine.Access;

/// <summary>
/// The permissions of one user. This is the only place that defines which permission each request needs. Any request that is not listed here needs the root
/// role. Immutable.
/// </summary>
internal sealed class UserPermissions
{
    private readonly KeySet _read;
    private readonly KeySet _write;
    private readonly ILookup<string, ServicePermission> _services;

    public UserPermissions(bool isRoot, IReadOnlyList<StoreRole> roles)
    {
        IsRoot = isRoot;
        IEnumerable<KeyPermission> permissions = roles.SelectMany(static role => role.Permissions);
        _services = roles.SelectMany(static role => role.ServicePermissions).ToLookup(static given => given.Service, StringComparer.Ordinal);
        (_read, _write) = (With(KeyAccess.Read), With(KeyAccess.Write));

        KeySet With(KeyAccess access) =>
            new(isRoot ? [KeyRange.All] : permissions.Where(given => given.Access.HasFlag(access)).Select(static given => given.Keys));
    }

    public static UserPermissions Root { get; } = new(isRoot: true, []);

    public bool IsRoot { get; }

    public bool MayRead(ReadOnlySpan<byte> key) => _read.Covers(key);

    public bool MayRead(KeyRange keys) => _read.Covers(keys);

    /// <param name="service">The name of the service.</param>
    /// <param name="access">The kinds of access, all of which must be granted.</param>
    /// <param name="message">The name of a command, query or event, or empty to check whether any message of that kind is allowed.</param>
    public bool MayUse(string service, ServiceAccess access, string message)
    {
        if (IsRoot) return true;
        ServiceAccess granted = ServiceAccess.None;
        foreach (ServicePermission given in _services[service])
        {
            if (message.Length == 0 || given.Message.Length == 0 || given.Message.Equals(message, StringComparison.OrdinalIgnoreCase)) granted |= given.Access;
        }

        return access != ServiceAccess.None && granted.HasFlag(access);
    }

    /// <param name="command">The command, without its caller mark.</param>
    /// <param name="leases">
    /// The leases, or null when called outside the event loop. In that case, the keys of leases are checked only when the command is applied.
    /// </param>
    /// <param name="parser">The event loop's parser, or null when called outside the event loop.</param>
    public bool MayRun(ReadOnlySpan<byte> command, LeaseTable? leases, CommandParser? parser = null)
    {
        if (IsRoot) return true;
        if (KeyValueCommand.TryRead(command, out KeyValueCommand simple))
            return _write.Covers(simple.Key) && (simple.Operation != KeyValueOperation.CompareAndSwap || _read.Covers(simple.Key));
        if (ServicePermission.NeededBy(command) is { } needed) return MayUse(needed.Service, needed.Access, needed.Message);
        return (parser is null ? StoreCommand.TryRead(command) : parser.Read(command)) switch
        {
            StoreCommand.Transact transact => MayRun(transact.Transaction) && MayUse(LeasesOf(transact.Transaction), leases),
            StoreCommand.Grant => true,
            StoreCommand.Renew renew => MayUse(renew.Ids, leases),
            StoreCommand.Revoke revoke => MayUse([revoke.Id], leases),
            _ => false,
        };
    }

    /// <param name="query">The query to authorize.</param>
    /// <param name="response">The query's result, or null if the query has not been executed yet.</param>
    public bool MayAsk(StoreQuery query, StoreResponse? response) => IsRoot || query switch
    {
        StoreQuery.Ranges ranges => ranges.Queries.All(range => MayRead(range.Keys)),
        StoreQuery.Scan scan => MayRead(KeyRange.Prefix(scan.Prefix)),
        StoreQuery.Evaluate evaluate => MayRun(evaluate.Transaction),
        StoreQuery.Lease => response is null || response.Leases.All(lease => lease.Keys.All(key => MayRead(key.Span))),

        // Anyone who knows the ID of a lease without keys can use it.
        StoreQuery.Leases => MayRead(KeyRange.All),
        StoreQuery.RevisionAt or StoreQuery.TimeOf => true,
        _ => false,
    };

    private static IEnumerable<long> LeasesOf(Txn transaction) => transaction.Success.Concat(transaction.Failure).SelectMany(static step =>
        step is Txn nested ? LeasesOf(nested) : step is PutOperation { Options.Lease: not 0 } put ? [put.Options.Lease] : []);

    /// <summary>Authorizes an operation. Both branches of a transaction are checked, so that a denial reveals nothing about the state.</summary>
    private bool MayRun(TxnOperation operation) => operation switch
    {
        GetOperation get => MayRead(get.Keys),
        PutOperation put => _write.Covers(put.Key.Span) && (!put.Options.WithPrevious || MayRead(put.Key.Span)),
        DeleteOperation delete => _write.Covers(delete.Keys) && (!delete.WithPrevious || MayRead(delete.Keys)),
        Txn nested => nested.Conditions.All(condition => MayRead(condition.Keys)) && nested.Success.Concat(nested.Failure).All(step => MayRun(step)),
        _ => false,
    };

    /// <summary>
    /// Returns true if the user may use all the given leases. A lease determines how long its keys live, so the user must be allowed to write all of them.
    /// </summary>
    private bool MayUse(IEnumerable<long> ids, LeaseTable? leases) =>
        leases is null || ids.Distinct().All(id => leases.Find(id) is not { } lease || _write.Covers(lease.Keys));
}
