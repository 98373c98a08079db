using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Orders;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;
using DEngine.Simulation.Invariants.Behavior;

namespace DEngine.Simulation.Invariants.Administration;

/// <summary>
/// Observes the messages that one incarnation of a node receives and sends, and runs the checks that operators rely on: admin requests, promotions, routes and
/// the membership status of directories. The rules are local to the node, so they hold under any fault and with any clock.
/// </summary>
/// <param name="node">The node, which has just started.</param>
/// <param name="options">The node's options.</param>
/// <param name="routes">Returns the routes that the node last published to its network. It is null if the run uses no addresses.</param>
/// <param name="startedAt">The startup time, by the node's clock.</param>
/// <param name="hasLeaderServices">See <see cref="AdminRequestServerChecker.HasLeaderServices"/>.</param>
internal sealed class AdministrationChecker(
    Node node, RaftOptions options, Func<IReadOnlyList<PeerRoute>>? routes, TimeSpan startedAt, Func<bool> hasLeaderServices)
{
    private readonly RaftNode _raft = node.Raft;
    private readonly AdminRequestServerChecker _server = new(node.Raft, options)
    {
        IsBehind = () => !node.Raft.Log.TryTermAt(node.AppliedIndex, out long term) || term != node.Raft.Term,
        HasLeaderServices = hasLeaderServices,
    };

    private readonly AdminRequestClientChecker _client = new(node.Raft, options);
    private readonly PromotionChecker _promotions = new(node.Raft, options);
    private readonly MembershipStatusChecker _membershipStatus = new(node.Raft, options);
    private readonly RouteChecker? _routes = routes is null ? null : new RouteChecker(node.Raft, options, routes);
    private TimeSpan _now = startedAt;
    private int _eventsBefore;
    private bool _isRoutineFrame;

    public ChangeChecker Changes { get; } = new(node.Raft, options);

    public void BeforeFrame(NodeId from, in DirectoryStamp sender, byte[] frame, TimeSpan now)
    {
        MessageKind kind = FrameFormat.KindOf(frame);
        (_now, _eventsBefore) = (now, _raft.Effects.Events.Count);
        _routes?.RecordMembershipChange();
        _isRoutineFrame = kind is not (MessageKind.OrderRequest or MessageKind.OrderResponse or MessageKind.JoinProbe or MessageKind.PreVoteRequest
            or MessageKind.IdentityNotice) && _membershipStatus.IsFamiliar(from, sender);
        if (_isRoutineFrame) return;
        _membershipStatus.BeforeFrame(from, sender);
        if (kind == MessageKind.OrderRequest) _server.BeforeRequest();
        if (kind is MessageKind.OrderRequest or MessageKind.OrderResponse) _routes?.OnAdminRequest();
    }

    public void AfterFrame(NodeId from, in DirectoryStamp sender, byte[] frame)
    {
        if (_isRoutineFrame) return;
        var received = new ReceivedFrame(from, frame, sender, _membershipStatus.IsAdmitted(from, sender));
        List<NodeEvent> reported = _raft.Effects.Events[_eventsBefore..];
        _membershipStatus.OnFrame(received, reported);
        if (!received.IsValid) return;
        if (received.Kind == MessageKind.OrderRequest) _server.OnRequest(received.As<OrderRequest>(), reported, _now);
        if (received.Kind == MessageKind.OrderRequest) _routes?.AfterAdminRequest(received.As<OrderRequest>().Order);
        if (received.Kind == MessageKind.OrderResponse) _client.OnResponse(from, received.As<OrderResponse>(), reported);
        if (received.Kind == MessageKind.JoinProbe) _server.OnProbe(received.As<JoinProbe>(), sender.Directory);
    }

    public void OnSent(NodeId target, ReadOnlySpan<byte> frame)
    {
        _routes?.OnSent(target);
        MessageKind kind = FrameFormat.KindOf(frame);
        if (kind == MessageKind.OrderRequest) _client.OnSent(target, ReceivedFrame.Read<OrderRequest>(frame), _now);
        else if (kind == MessageKind.OrderResponse) _server.OnSent(ReceivedFrame.Read<OrderResponse>(frame));
        else if (kind == MessageKind.JoinProbe) _server.OnSent(target, ReceivedFrame.Read<JoinProbe>(frame));
        else if (kind == MessageKind.IdentityNotice) _membershipStatus.OnNoticeSent(target);
    }

    public void OnAdminRequest(PendingAdminRequest adminRequest) => _client.OnGiven(adminRequest);

    public void OnEvent(NodeEvent happened)
    {
        _promotions.OnEvent(happened, _now);
        _membershipStatus.OnEvent(happened);
    }

    public void BeforePass(TimeSpan now)
    {
        _now = now;
        _routes?.RecordMembershipChange();
        if (_client.HasAdminRequests) _routes?.OnAdminRequest();
        _promotions.BeforePass(now);
    }

    public void OnPass()
    {
        _client.OnPass(_now);
        _promotions.OnPass(_now);
        _membershipStatus.OnPass(_now);
        _routes?.OnPass(_now);
        Changes.OnPass(_now);
    }
}
