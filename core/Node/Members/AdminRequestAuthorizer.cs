using DEngine.Core.Raft;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Access;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Orders;

/// <summary>
/// Authorizes admin requests before they reach the <see cref="AdminRequestServer"/>, so that a leader executes a request only for a
/// caller who has the permission (A1).
/// </summary>
internal sealed class AdminRequestAuthorizer(RaftNode raft, Applier applier, AdminRequestServer server)
{
    public OrderResponse Serve(NodeId from, OrderRequest request, TimeSpan now)
    {
        if (!raft.IsLeader || request.Order.Kind == AdminRequestKind.JoinSelf) return server.Serve(request, now);

        // A witness, or a node that has not caught up, knows no users and has accepted any caller.
        bool isUnchecked = applier.Access.Published.IsEnabled && (!request.IsChecked || !MayForward(from, request.Order));
        AdminResponse? rejection = isUnchecked ? new AdminResponse(AdminStatus.Unchecked, from)
            : RejectionOf(request) is { } status ? new AdminResponse(status) : null;
        return server.Serve(request, now, rejection);
    }

    /// <summary>
    /// Returns true if the node is a member, or if its request has nothing left to change. A node that has forwarded its own removal is no longer a member
    /// when it asks for the outcome.
    /// </summary>
    private bool MayForward(NodeId from, AdminRequest request) => raft.Membership.IsMember(from)
        || (request.Removed.Contains(from) && !request.Removed.ToArray().Any(raft.Membership.IsMember)
            && request.Promoted.ToArray().All(raft.Membership.IsVoter));

    /// <summary>
    /// Returns the status that blocks the next step of an admin request, or null if the step may be taken. Each step is authorized again, so a request ends
    /// when its caller loses the permission.
    /// </summary>
    private AdminStatus? RejectionOf(in OrderRequest request)
    {
        // A new leader may not have applied a permission change that the previous leader acknowledged.
        if (applier.Applied.Term != raft.Term) return AdminStatus.Busy;
        AccessState accessState = applier.Access.Published;
        if (!accessState.IsEnabled) return null;

        // Release 0.8 names the caller only once it has received this node's handshake, and then retries.
        if (request.Caller == default) return AdminStatus.Busy;
        return accessState.PermissionsOf(request.Caller) is not { } given ? AdminStatus.Unauthenticated : given.IsRoot ? null : AdminStatus.Denied;
    }
}
