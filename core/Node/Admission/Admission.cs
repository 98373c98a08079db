using DEngine.Core.StateMachine.Access;
using DEngine.Protocol.Access;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Service;

/// <summary>What to do after a read has been performed.</summary>
internal enum AfterRead : byte
{
    Respond,
    Reject,

    /// <summary>The result may be due to this node's lag, so confirm a linearizable read, and read again.</summary>
    ReadAgain,
}

/// <summary>
/// Decides whether a caller may make a request. This is the only authorization check outside the event loop. A node may not have applied a grant yet, so it
/// catches up once before it rejects a request. It may not have applied a revocation either, so a read is authorized again after it has been performed, a
/// command when it is applied, and an admin request by the leader (A1).
/// </summary>
/// <param name="Result">The result according to the permissions that were passed in.</param>
/// <param name="Mark">Identifies the caller to the log and the leader. It is <c>default</c> if authentication is disabled.</param>
internal readonly record struct Admission(AccessCheckResult Result, CallerMark Mark)
{
    public bool IsAllowed => Result == AccessCheckResult.Allowed;

    /// <summary>
    /// Whether the request is denied according to user data that may be outdated. If so, the caller is told that the node is not ready instead.
    /// </summary>
    public bool IsUnconfirmed { get; init; }

    /// <param name="accessState">The current users and permissions.</param>
    /// <param name="caller">The sender of the request.</param>
    /// <param name="request">The request to authorize.</param>
    /// <param name="response">The result of a query, once it is available.</param>
    public static Admission Of(AccessState accessState, ICaller caller, in StoreRequest request, StoreResponse? response = null)
    {
        if (!accessState.IsEnabled) return caller.RequiresAuthentication ? new(AccessCheckResult.Unauthenticated, default) : default;
        CallerMark mark = caller.MarkIn(accessState);
        if (request.Query is StoreQuery.Users users) return new((response?.Access ?? accessState.ViewOf(mark, users)).Authorize(users), mark);
        if (accessState.PermissionsOf(mark) is not { } given) return new(AccessCheckResult.Unauthenticated, mark);
        bool isAllowed = request.Kind switch
        {
            StoreRequestKind.OfUser => true,
            StoreRequestKind.OfRoot => given.IsRoot,
            StoreRequestKind.Get => given.MayRead(request.Bytes.Span),
            StoreRequestKind.Query => given.MayAsk(request.Query!, response),
            StoreRequestKind.Command => request.Bytes.IsEmpty || given.MayRun(request.Bytes.Span, leases: null),
            StoreRequestKind.OfService => given.MayUse(request.Service!.Service, request.Service.Access, request.Service.Message),
            _ => throw new InvariantViolationException($"unknown request {request.Kind}"),
        };
        return new(isAllowed ? AccessCheckResult.Allowed : AccessCheckResult.Denied, mark);
    }

    /// <summary>
    /// Decides what to do with the result of a read. The admission must be based on permissions that were fetched after the state was read, so that they are
    /// never older than the state.
    /// </summary>
    public AfterRead After(StoreResponse? response, ReadConsistency consistency) =>
        !IsAllowed ? AfterRead.Reject
        : response is { MayBeOutdated: true } or { Access: not null } && consistency != ReadConsistency.Linearizable ? AfterRead.ReadAgain
        : AfterRead.Respond;
}
