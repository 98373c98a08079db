using DEngine.Core.Members;
using DEngine.Core.Orders;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants.Behavior;

namespace DEngine.Simulation.Invariants.Administration;

/// <summary>
/// Checks the node that issues admin requests. A request must end with a final response, or soon after its deadline. If it times out, it must record
/// whether a leader may have acted on it (Z12). Except for its own join, a node sends no request that an operator has not given it.
/// </summary>
internal sealed class AdminRequestClientChecker(RaftNode raft, RaftOptions options)
{
    private readonly List<PendingAdminRequest> _adminRequests = [];
    private readonly List<Asked> _sentRequests = [];

    public bool HasAdminRequests => _adminRequests.Count > 0;

    public void OnGiven(PendingAdminRequest adminRequest)
    {
        if (adminRequest.Result is null) _adminRequests.Add(adminRequest);
    }

    public void OnSent(NodeId target, OrderRequest request, TimeSpan now)
    {
        if (_sentRequests.Exists(asked => asked.Request.Id == request.Id))
        {
            if (request.Token != 0) throw Violation(request, "resends a request that has a token");
            return;
        }

        PendingAdminRequest? adminRequest = _adminRequests.Find(given => given.RequestId == request.Id);
        if (adminRequest is null && !IsOwnJoin(request.Order)) throw Violation(request, "sends a request message without a pending admin request");
        if (now >= adminRequest?.Deadline) throw Violation(request, "sends a request after the deadline");
        if (adminRequest is null) _sentRequests.RemoveAll(asked => asked.AdminRequest is null);
        _sentRequests.Add(new Asked(adminRequest, target, request));
    }

    public void OnResponse(NodeId from, OrderResponse response, List<NodeEvent> reported)
    {
        if (_sentRequests.Find(asked => asked.Request.Id == response.Id && asked.Target == from && asked.Response is null) is not { } open) return;
        AdminResponse adminResponse = response.Answer;
        open.Response = adminResponse;

        // The node may have abandoned the request, in which case it ignores a late response.
        if (open.AdminRequest is { Result: { Answer.IsFinal: true } result } adminRequest
            && adminRequest.RequestId == response.Id && adminResponse.IsFinal && result.Answer != adminResponse)
            throw Violation(open.Request, $"receives the response {adminResponse.Status}, but has the result '{result}'");
        if (reported.Exists(happened => happened is JoinFailed)
            && (open.AdminRequest is not null || !adminResponse.IsFinal || adminResponse.Status == AdminStatus.Done))
            throw Violation(open.Request, $"receives the response {adminResponse.Status}, and wrongly reports that its join has failed");
    }

    public void OnPass(TimeSpan now)
    {
        for (int i = _adminRequests.Count - 1; i >= 0; i--) CheckEnd(_adminRequests[i], now);
    }

    private void CheckEnd(PendingAdminRequest adminRequest, TimeSpan now)
    {
        if (adminRequest.Result is not { } result)
        {
            if (now > adminRequest.Deadline + Bounds.ForTimeout(options))
                throw new ViolationException($"OPR {raft.Id} has not ended {adminRequest.Request} long after its deadline");
            return;
        }

        if (!result.Answer.IsFinal && now < adminRequest.Deadline)
            throw new ViolationException($"OPR {raft.Id} gives up {adminRequest.Request} before its deadline");
        if (!result.Answer.IsFinal && !adminRequest.MayHaveActed
            && _sentRequests.Find(asked => asked.AdminRequest == adminRequest && asked.MayHaveActed) is { } unsure)
            throw Violation(unsure.Request, "forgets that a leader may have acted");
        _sentRequests.RemoveAll(asked => asked.AdminRequest == adminRequest);
        _adminRequests.Remove(adminRequest);
    }

    private bool IsOwnJoin(AdminRequest adminRequest) =>
        raft.Listed.Find(raft.Id) is { Role: MembershipRole.Learner, Address: { } address } && adminRequest == AdminRequest.JoinSelf(raft.Id, address);

    private ViolationException Violation(in OrderRequest request, string what) => new($"OPR {raft.Id} {what}, for {request.Order}");

    /// <summary>A request message that was sent for an admin request or, if there is none, for the node's own join.</summary>
    private sealed class Asked(PendingAdminRequest? adminRequest, NodeId target, OrderRequest request)
    {
        public PendingAdminRequest? AdminRequest => adminRequest;

        public NodeId Target => target;

        public OrderRequest Request => request;

        public AdminResponse? Response { get; set; }

        /// <summary>
        /// Whether a leader may have acted on the request. A leader acts only on a request that carries a single-use token from one of its earlier responses.
        /// </summary>
        public bool MayHaveActed => request.Token != 0 && Response?.Status is null or AdminStatus.Begun or AdminStatus.Expired or AdminStatus.NoLeader;
    }
}
