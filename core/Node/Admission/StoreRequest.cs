using DEngine.Protocol.KeyValue;

namespace DEngine.Core.Service;

internal enum StoreRequestKind : byte
{
    /// <summary>A request that any user may make.</summary>
    OfUser,

    /// <summary>An admin request, which requires root permissions.</summary>
    OfRoot,

    /// <summary>A query for a single key, which needs no query object.</summary>
    Get,
    Query,
    Command,

    /// <summary>A use of a service that writes no log entry: a query, reading its events, or inspecting it.</summary>
    OfService,
}

/// <summary>A caller's request to a node, independent of the front end that it arrived through.</summary>
/// <param name="Kind">The kind of request, which determines which of the other members apply.</param>
/// <param name="Bytes">The key of a get, or a command without its session header and caller mark. It is empty for opening and closing a session.</param>
/// <param name="Query">The query, if the request is one.</param>
/// <param name="Operation">The name of the operation for use in rejections, if the other members do not identify it.</param>
internal readonly record struct StoreRequest(StoreRequestKind Kind, ReadOnlyMemory<byte> Bytes = default, StoreQuery? Query = null, string? Operation = null)
{
    /// <summary>The permission that a request to a service requires.</summary>
    public ServicePermission? Service { get; private init; }

    /// <summary>Whether a read of a revision that this node has not reached fails immediately, instead of catching up with the leader first.</summary>
    public bool StaysLocal { get; init; }

    public static StoreRequest OfUser(string operation) => new(StoreRequestKind.OfUser, Operation: operation);

    public static StoreRequest OfRoot(string operation) => new(StoreRequestKind.OfRoot, Operation: operation);

    /// <inheritdoc cref="StateMachine.Access.UserPermissions.MayUse(string, ServiceAccess, string)" path="/param"/>
    public static StoreRequest OfService(string service, ServiceAccess access, string message) =>
        new(StoreRequestKind.OfService) { Service = new ServicePermission(service, access, message) };

    public static StoreRequest Get(ReadOnlyMemory<byte> key) => new(StoreRequestKind.Get, key);

    public static StoreRequest Of(StoreQuery query) => new(StoreRequestKind.Query, Query: query);

    public static StoreRequest Command(ReadOnlyMemory<byte> command) => new(StoreRequestKind.Command, command);

    /// <summary>Creates a request for any operation that reveals the given keys, such as a watch.</summary>
    public static StoreRequest Showing(KeyRange keys, string operation) =>
        new(StoreRequestKind.Query, Query: new StoreQuery.Ranges([new RangeQuery(keys, RangeOptions.Default)]), Operation: operation);
}
