using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Orders;

/// <summary>
/// Responds to admin requests. As for a read, a leader decides only after a quorum has confirmed its leadership since the request arrived. Each response
/// carries a token for the next message. The token is valid once, and only while the term and the membership are unchanged, so a late or duplicated message
/// cannot undo anything (Z12).
/// </summary>
internal sealed class AdminRequestServer(RaftNode raft, AddressBook addresses, LeaderServices services, MessageSender sender, ulong firstToken)
{
    private const int RequestsMax = 256;

    private readonly List<ServedAdminRequest> _requests = [];
    private ulong _lastToken = firstToken >> 1;

    /// <summary>Called when this leader responds that an admin request is done.</summary>
    public Action<AdminRequest, TimeSpan>? OnDone { private get; init; }

    /// <param name="request">The request, which may come from any node.</param>
    /// <param name="now">The time of arrival.</param>
    /// <param name="rejection">The response that a confirmed leader gives because of the caller, or null if the caller is authorized.</param>
    public OrderResponse Serve(OrderRequest request, TimeSpan now, AdminResponse? rejection = null)
    {
        if (!raft.IsLeader)
        {
            NodeId leader = raft.ProtectsLeader() ? raft.Leader : NodeId.None;
            return new OrderResponse(request.Id, 0, new AdminResponse(AdminStatus.NoLeader, leader, addresses.AddressOf(leader)));
        }

        AdminResponse response;
        if (_requests.Find(adminRequest => adminRequest.Token == request.Token && adminRequest.Term == raft.Term) is { } served)
        {
            _requests.Remove(served);
            response = Decide(served, request.Order, rejection, now);
            if (response.Status != served.LastStatus) raft.Effects.Events.Add(new AdminRequestHandled(request.Order, response));
            served.LastStatus = response.Status;
            if (response.Status == AdminStatus.Done) OnDone?.Invoke(request.Order, now);
        }
        else
        {
            served = new ServedAdminRequest(raft, addresses, services, ++_lastToken);
            response = new AdminResponse(request.Token == 0 ? AdminStatus.Confirming : AdminStatus.Expired);
        }

        if (response.IsFinal) return new OrderResponse(request.Id, 0, response);
        if (_requests.Count == RequestsMax) _requests.RemoveAt(0);
        (served.Token, served.MembershipIndex) = (++_lastToken, raft.MembershipIndex);
        _requests.Add(served);
        return new OrderResponse(request.Id, served.Token, response);
    }

    public void OnProbe(NodeId from, JoinProbe probe)
    {
        if (probe.Address is not null) _requests.Find(adminRequest => adminRequest.ProbeId == probe.Id)?.OnReached(probe, raft.StampOf(from).Directory);
        else if (OwnProbe(probe.Id) is { Address: not null } own) sender.Send(from, own);
    }

    private JoinProbe OwnProbe(ulong id)
    {
        Member own = raft.Listed.FindOrDefault(raft.Id);
        return new JoinProbe(id, own.Address, own.Attributes == MemberAttributes.ReadOnly, own.IsVoter || own.IsPromotable, own.IsWitness || raft.LacksData);
    }

    private AdminResponse Decide(ServedAdminRequest served, AdminRequest adminRequest, AdminResponse? rejection, TimeSpan now)
    {
        if (raft.ConfirmedRound < served.Round) return new AdminResponse(AdminStatus.Confirming);
        if (raft.MayChangeMembership() != MembershipStatus.Proposed) return new AdminResponse(AdminStatus.Busy);
        if (served.MembershipIndex != raft.MembershipIndex) return new AdminResponse(AdminStatus.Busy);
        if (rejection is not null) return rejection.Value;
        if (adminRequest.Node == raft.Id) served.OnReached(OwnProbe(served.ProbeId), raft.Identity);
        AdminResponse response = served.Decide(adminRequest, now);
        if (response.Status == AdminStatus.NotHeard && adminRequest.Kind is AdminRequestKind.Join or AdminRequestKind.JoinSelf && adminRequest.Node != raft.Id)
        {
            if (adminRequest.Kind == AdminRequestKind.Join) raft.OnInvited(adminRequest.Node);
            addresses.Keep(adminRequest.Node, adminRequest.Address);
            sender.Send(adminRequest.Node, new JoinProbe(served.ProbeId));
        }
        else if (adminRequest.Kind == AdminRequestKind.JoinSelf && response.Status > AdminStatus.Done && adminRequest.Node != raft.Id)
        {
            raft.Effects.Events.Add(new JoinFailed(adminRequest, response));
            if (response.Status == AdminStatus.WasRemoved) raft.NotifyIfNotMember(adminRequest.Node, raft.StampOf(adminRequest.Node).Directory);
        }

        return response;
    }
}
