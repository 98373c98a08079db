using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Orders;

/// <summary>
/// Sends admin requests from this node to the leader, and to any later leader, until they complete. Each admin request has one message outstanding at a time. A
/// node that its configuration file lists as a learner issues its own join request whenever it is not a voter and hears from no leader.
/// </summary>
internal sealed class AdminRequestClient(
    RaftNode raft, RaftOptions options, AddressBook addresses, Func<NodeId, OrderRequest, TimeSpan, OrderResponse> serve, MessageSender sender, ulong firstId)
{
    private const int RequestsMax = 16;

    /// <summary>How long one attempt to join lasts, as a multiple of the maximum election timeout.</summary>
    private const int JoinTimeouts = 4;

    private readonly List<PendingAdminRequest> _requests = [];
    private readonly AdminRequest? _joinRequest =
        raft.Listed.Find(raft.Id) is { Role: MembershipRole.Learner, Address: { } address } ? AdminRequest.JoinSelf(raft.Id, address) : null;

    private PendingAdminRequest? _joining;
    private TimeSpan _nextJoinAt;
    private ulong _nextId = firstId;
    private uint _turn;

    /// <summary>When <see cref="Tick"/> next has work to do, or null if it has none before an election timeout.</summary>
    public TimeSpan? NextDeadline => _requests.Count > 0 ? _requests.Min(static adminRequest => adminRequest.NextAt) : WantsToJoin ? _nextJoinAt : null;

    /// <inheritdoc cref="Nodes.NodeOptions.JoinsByItself"/>
    public bool JoinsByItself { private get; init; } = true;

    private bool WantsToJoin => JoinsByItself && _joinRequest is not null && _joining is null && !raft.ProtectsLeader() && !raft.Membership.IsVoter(raft.Id);

    public PendingAdminRequest Add(PendingAdminRequest adminRequest)
    {
        Invariant.Holds(adminRequest.Request.IsWellFormed, "an admin request is validated before it is queued");
        if (_requests.Count < RequestsMax) _requests.Add(adminRequest);
        else adminRequest.Result = new AdminResult(new AdminResponse(AdminStatus.Busy), MayHaveActed: false);
        return adminRequest;
    }

    public void Tick(TimeSpan now)
    {
        if (WantsToJoin && now >= _nextJoinAt)
            _requests.Add(_joining = new PendingAdminRequest(_joinRequest!, now + (options.ElectionTimeoutMax * JoinTimeouts)));
        for (int i = _requests.Count - 1; i >= 0; i--)
        {
            if (now >= _requests[i].NextAt) Advance(_requests[i], now);
        }
    }

    public void OnResponse(NodeId from, OrderResponse response, TimeSpan now)
    {
        if (_requests.Find(adminRequest => adminRequest.RequestId == response.Id && adminRequest.Target == from) is not { } adminRequest) return;
        AdminResponse answer = response.Answer;

        // If the message carried a token, which allows a leader to act, these statuses do not rule out that a leader has acted on another copy of it.
        adminRequest.MayHaveActed |= adminRequest.Token != 0 && answer.Status is AdminStatus.Begun or AdminStatus.Expired or AdminStatus.NoLeader;
        (adminRequest.RequestId, adminRequest.Token, adminRequest.Response, adminRequest.NextAt) =
            (null, response.Token, answer, now + (options.HeartbeatInterval / 2));

        // A response that was delayed while this process was paused does not keep the request alive beyond its deadline.
        if (now >= adminRequest.Deadline) adminRequest.NextAt = now;
        if (answer.IsFinal)
        {
            End(adminRequest, now);
        }
        else if (answer.Status == AdminStatus.NoLeader)
        {
            adminRequest.Target = answer.Node;
            if (!answer.Node.IsNone) addresses.Keep(answer.Node, answer.Address);
        }
        else if (adminRequest.Request is { Kind: AdminRequestKind.StepDown, Node.IsNone: true })
        {
            adminRequest.Request = AdminRequest.StepDown(from);
        }
    }

    private void Advance(PendingAdminRequest adminRequest, TimeSpan now)
    {
        // The first frames in each direction are lost while the connections are being opened. A leader acts only on a message with a token from its
        // previous response, so a message without one is safe to send twice.
        if (adminRequest is { RequestId: { } id, Token: 0 } && now < adminRequest.RetryUntil)
        {
            adminRequest.NextAt = now + options.HeartbeatInterval < adminRequest.RetryUntil ? now + options.HeartbeatInterval : adminRequest.RetryUntil;
            sender.Send(adminRequest.Target, RequestFor(adminRequest, id));
            return;
        }

        if (adminRequest.RequestId is not null)
        {
            adminRequest.MayHaveActed |= adminRequest.Token != 0;
            (adminRequest.RequestId, adminRequest.Token, adminRequest.Target) = (null, 0, NodeId.None);
        }

        if (now >= adminRequest.Deadline)
        {
            End(adminRequest, now);
            return;
        }

        if (adminRequest.IsLocal && !raft.IsLeader)
        {
            adminRequest.NextAt = now + (options.HeartbeatInterval / 2);
            if (raft.Leader.IsNone) return;
            adminRequest.Response = new AdminResponse(AdminStatus.Done, raft.Leader);
            End(adminRequest, now);
            return;
        }

        if (adminRequest.Target.IsNone) adminRequest.Target = raft.ProtectsLeader() && !raft.Leader.IsNone ? raft.Leader : NextToAsk();
        OrderRequest request = RequestFor(adminRequest, _nextId++);
        (adminRequest.RequestId, adminRequest.RetryUntil) = (request.Id, now + options.ElectionTimeoutMin);
        adminRequest.NextAt = adminRequest.Token == 0 ? now + options.HeartbeatInterval : adminRequest.RetryUntil;
        if (adminRequest.Target == raft.Id) OnResponse(raft.Id, serve(raft.Id, request, now), now);
        else sender.Send(adminRequest.Target, request);
    }

    private static OrderRequest RequestFor(PendingAdminRequest adminRequest, ulong id) =>
        new(id, adminRequest.Token, adminRequest.Request) { IsChecked = adminRequest.Caller != default, Caller = adminRequest.Caller };

    /// <summary>Returns the next node to ask, rotating through the nodes in the log and in the configuration file. Any of them may know the leader.</summary>
    private NodeId NextToAsk()
    {
        Member[] known = [.. raft.Membership.Members, .. raft.Listed.Members];
        NodeId[] nodes = [.. known.Select(member => member.Id).Distinct().Order()];
        return nodes[_turn++ % nodes.Length];
    }

    private void End(PendingAdminRequest adminRequest, TimeSpan now)
    {
        adminRequest.Result = new AdminResult(adminRequest.Response, adminRequest.MayHaveActed);
        _requests.Remove(adminRequest);
        if (adminRequest != _joining) return;
        _joining = null;
        _nextJoinAt = adminRequest.Response.IsFinal ? now + (options.ElectionTimeoutMax * JoinTimeouts) : now + options.HeartbeatInterval;
        bool hasFailed = adminRequest.Response.IsFinal ? adminRequest.Response.Status != AdminStatus.Done : raft.Membership.IsInitial && !raft.ProtectsLeader();
        if (hasFailed) raft.Effects.Events.Add(new JoinFailed(adminRequest.Request, adminRequest.Response));
    }
}
