using System.Text;
using System.Text.Json;
using DEngine.Protocol.Access;
using DEngine.Protocol.KeyValue;
using DEngine.Tls;

namespace DEngine.Store;

/// <summary>Describes a request, without its values. Logs and spans get the operation, and only the caller is shown the keys.</summary>
internal sealed record RequestSummary(string Operation, params IReadOnlyList<KeyRange> Keys)
{
    private const int KeysShownMax = 4;

    /// <summary>The permission that a service request needs, or null for a request to the store.</summary>
    public ServicePermission? Service { get; private init; }

    public static RequestSummary Of(ReadOnlySpan<byte> command)
    {
        _ = CallerMark.Take(ref command);
        return KeyValueCommand.TryRead(command, out KeyValueCommand simple) ? new(NameOf(simple.Operation), KeyRange.Key(simple.Key.ToArray()))
            : AccessCommand.TryRead(command) is { } change ? new(NameOf(change.Action))
            : ServicePermission.NeededBy(command) is { } needed ? Of(needed)
            : StoreCommand.TryRead(command) switch
            {
                StoreCommand.Transact transact => new("txn", [.. KeysOf(transact.Transaction)]),
                StoreCommand.Compact => new("compact"),
                null => new("write"),
                _ => new RequestSummary("lease"),
            };
    }

    public static RequestSummary Of(StoreQuery? query) => query switch
    {
        StoreQuery.Ranges ranges => new("range", [.. ranges.Queries.Select(static range => range.Keys)]),
        StoreQuery.Scan scan => new("scan", KeyRange.Prefix(scan.Prefix)),
        StoreQuery.Evaluate evaluate => new("txn", [.. KeysOf(evaluate.Transaction)]),
        StoreQuery.Users users => new(NameOf(users.Question)),
        StoreQuery.Leases => new("list_leases", KeyRange.All),
        StoreQuery.Lease => new("lease"),
        StoreQuery.RevisionAt => new("revision_at"),
        StoreQuery.TimeOf => new("time_of"),
        _ => new("query"),
    };

    public static RequestSummary Of(ServicePermission needed) => new(needed.Access switch
    {
        ServiceAccess.Commands => "service_command",
        ServiceAccess.Queries => "service_query",
        ServiceAccess.Events => "service_events",
        _ => "service_inspect",
    })
    {
        Service = needed,
    };

    public static string NameOf<T>(T value)
        where T : struct, Enum => JsonNamingPolicy.SnakeCaseLower.ConvertName(value.ToString());

    /// <param name="accessResult">The reason why access was denied.</param>
    /// <param name="user">The user name that the caller gave, or null if it gave none.</param>
    public DEngineException ToAccessException(AccessCheckResult accessResult, string? user)
    {
        string caller = user is null ? "this caller" : $"the user \"{CertificateChecks.Show(user)}\"";
        if (accessResult == AccessCheckResult.Denied)
            return new PermissionDeniedException($"Permission denied: the roles of {caller} do not allow {this}. Nothing was done. {Remedy}");
        return new UnauthenticatedException($"Authentication is required for {this}, but " + (user is null
            ? "the request has no valid credentials; its token may have expired."
            : $"{caller} does not exist, or its session has ended, for example because its password changed or its token expired.")
            + " Nothing was done. Authenticate with --user on the command line, with user= and password= in a connection string, "
            + "or over HTTP with a token from POST /login.");
    }

    public override string ToString()
    {
        if (Service is not null) return Show(Service);
        string[] keys = [.. Keys.Select(Show).Distinct().Take(KeysShownMax + 1)];
        return keys.Length == 0 ? Operation : $"{Operation} on {string.Join(", ", keys.Take(KeysShownMax))}{(keys.Length > KeysShownMax ? " and more" : "")}";
    }

    private string Remedy => Service is not null ? RemedyOf(Service)
        : Operation == "lease" ? "A lease operation requires permission for all keys that are attached to the lease."
        : Keys.Count == 0 ? "This operation requires the root role."
        : "To grant access to keys, run `dengine role grant-permission`.";

    /// <summary>Returns advice on how to grant the permission. Invalid names are left out, because the reader may paste the command into a shell.</summary>
    private static string RemedyOf(ServicePermission needed) => needed.NameValidationError
        ?? $"To grant access, run `dengine role grant-permission ROLE {ServiceAccessText.Of(needed.Access)} --service {needed.Service}"
            + $"{(needed.Message.Length > 0 ? $" --message {needed.Message}" : "")}`.";

    private static string Show(ServicePermission needed)
    {
        string use = (needed.Access, needed.Message.Length) switch
        {
            (ServiceAccess.Commands, > 0) => $"the command \"{CertificateChecks.Show(needed.Message)}\"",
            (ServiceAccess.Queries, > 0) => $"the query \"{CertificateChecks.Show(needed.Message)}\"",
            (ServiceAccess.Events, > 0) => $"the event \"{CertificateChecks.Show(needed.Message)}\"",
            (ServiceAccess.Inspect, _) => "an inspection",
            (ServiceAccess.All, _) => "a schema change",
            _ => $"the {ServiceAccessText.Of(needed.Access)}",
        };
        return $"{use} of the {(needed.Access == ServiceAccess.All ? "database" : "service")} \"{CertificateChecks.Show(needed.Service)}\"";
    }

    private static IEnumerable<KeyRange> KeysOf(TxnOperation operation) => operation switch
    {
        GetOperation get => [get.Keys],
        PutOperation put => [put.Key],
        DeleteOperation delete => [delete.Keys],
        Txn nested => nested.Conditions.Select(static condition => condition.Keys).Concat(nested.Success.Concat(nested.Failure).SelectMany(KeysOf)),
        _ => [],
    };

    private static string Show(KeyRange keys) =>
        keys.IsSingleKey ? $"the key {Quote(keys.Start)}"
        : keys.End.IsEmpty ? (keys.Start.IsEmpty ? "all keys" : $"the keys from {Quote(keys.Start)}")
        : keys.End.Span.SequenceEqual(KeyRange.Prefix(keys.Start).End.Span) ? $"the prefix {Quote(keys.Start)}"
        : $"the keys from {Quote(keys.Start)} to {Quote(keys.End)}";

    private static string Quote(ReadOnlyMemory<byte> key) => $"\"{CertificateChecks.Show(Encoding.UTF8.GetString(key.Span))}\"";
}
