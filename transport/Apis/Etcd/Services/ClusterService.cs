using DEngine.Etcd.Rpc;
using DEngine.Protocol.Members;
using DEngine.Protocol.Primitives;
using DEngine.Server.Http;
using Google.Protobuf.Collections;
using Grpc.Core;

namespace DEngine.Etcd.Services;

/// <summary>
/// Implements etcd's Cluster service as admin requests to the engine. A member's ID is its node ID, and its single address serves both peers and clients.
/// </summary>
internal sealed class ClusterService(EtcdNode node) : Cluster.ClusterBase
{
    /// <summary>How long an admin request may wait. etcdctl gives up after 5 s, and would otherwise never show why the request was waiting.</summary>
    private static readonly TimeSpan AdminRequestTimeout = TimeSpan.FromSeconds(3);

    public override async Task<MemberListResponse> MemberList(MemberListRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        IReadOnlyList<EngineMember> members = request.Linearizable
            ? await call.View.GetCurrentMembersAsync(context.CancellationToken).ConfigureAwait(false)
            : (await call.View.GetStatusAsync(context.CancellationToken).ConfigureAwait(false)).Members;
        return new MemberListResponse { Header = call.Header(), Members = { await DescribeAsync(call, members, context).ConfigureAwait(false) } };
    }

    /// <summary>
    /// Adds a member. etcd adds a member before it runs, but here a node must run first, and has its ID from its configuration. The request is not rejected if
    /// the node has already joined as a learner by itself.
    /// </summary>
    public override async Task<MemberAddResponse> MemberAdd(MemberAddRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        NodeAddress address = AddressOf(request.PeerURLs);
        IReadOnlyList<EngineMember> members = await call.View.GetCurrentMembersAsync(context.CancellationToken).ConfigureAwait(false);
        EngineMember? added = members.FirstOrDefault(member => member.Address == address.ToString());
        if (added is { IsVoter: true }) throw UrlTaken();
        uint id = added?.Id ?? await FindNewNodeAsync(call, address, members, context.CancellationToken).ConfigureAwait(false);
        _ = await SubmitAsync(call, AdminRequest.Join(new NodeId(id), address.ToString()), context).ConfigureAwait(false);
        if (!request.IsLearner)
        {
            _ = await call.Members.ExecuteAsync(
                Callers.AdministratorOf(context.GetHttpContext()), AdminRequest.Change([new NodeId(id)], []), AdminRequestTimeout,
                (_, reason) => Rejected($"node {id} has joined as a learner, but its promotion was rejected; try 'member promote {id:x}' later. {reason}"),
                context.CancellationToken).ConfigureAwait(false);
        }

        members = await call.View.GetCurrentMembersAsync(context.CancellationToken).ConfigureAwait(false);
        Member[] all = await DescribeAsync(call, members, context).ConfigureAwait(false);
        Member joined = Array.Find(all, member => member.ID == id) ?? Describe(call, id, address.ToString(), forClients: null, request.IsLearner);
        return new MemberAddResponse { Header = call.Header(), Member = joined, Members = { all } };
    }

    public override async Task<MemberRemoveResponse> MemberRemove(MemberRemoveRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        (EngineMember removed, IEnumerable<EngineMember> others) = await FindAsync(call, request.ID, context).ConfigureAwait(false);
        _ = await SubmitAsync(call, AdminRequest.Change([], [new NodeId(removed.Id)]), context).ConfigureAwait(false);
        return new MemberRemoveResponse { Header = call.Header(), Members = { await DescribeAsync(call, others, context).ConfigureAwait(false) } };
    }

    public override async Task<MemberUpdateResponse> MemberUpdate(MemberUpdateRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        string address = AddressOf(request.PeerURLs).ToString();
        (EngineMember moved, IEnumerable<EngineMember> others) = await FindAsync(call, request.ID, context).ConfigureAwait(false);
        if (address != moved.Address) _ = await SubmitAsync(call, AdminRequest.Join(new NodeId(moved.Id), address), context).ConfigureAwait(false);
        Member[] all = await DescribeAsync(call, others.Append(moved with { Address = address }), context).ConfigureAwait(false);
        return new MemberUpdateResponse { Header = call.Header(), Members = { all } };
    }

    public override async Task<MemberPromoteResponse> MemberPromote(MemberPromoteRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        (EngineMember learner, IEnumerable<EngineMember> others) = await FindAsync(call, request.ID, context).ConfigureAwait(false);
        if (learner.IsVoter) throw EtcdErrors.Of(StatusCode.FailedPrecondition, "can only promote a learner member");
        _ = await SubmitAsync(call, AdminRequest.Change([new NodeId(learner.Id)], []), context).ConfigureAwait(false);
        Member[] all = await DescribeAsync(call, others.Append(learner with { IsVoter = true }), context).ConfigureAwait(false);
        return new MemberPromoteResponse { Header = call.Header(), Members = { all } };
    }

    /// <summary>Submits an admin request. A rejection uses etcd's text if etcd has one for its cause.</summary>
    public static Task<bool> SubmitAsync(EtcdCall call, AdminRequest adminRequest, ServerCallContext context) =>
        call.Members.ExecuteAsync(Callers.AdministratorOf(context.GetHttpContext()), adminRequest,
            AdminRequestTimeout, (status, reason) => (adminRequest.Kind, status) switch
        {
            (AdminRequestKind.Transfer, AdminStatus.NotMember or AdminStatus.NotVoter or AdminStatus.Witness) => BadTransferee(),
            (AdminRequestKind.Change, AdminStatus.NotCaughtUp or AdminStatus.NotHeard) when !adminRequest.Promoted.IsEmpty =>
                EtcdErrors.Of(StatusCode.FailedPrecondition, "can only promote a learner member which is in sync with leader"),
            (_, AdminStatus.NotMember or AdminStatus.NotJoined) => NotFound(),
            (_, AdminStatus.AddressTaken) => UrlTaken(),
            (_, AdminStatus.NoQuorum) => EtcdErrors.Of(StatusCode.FailedPrecondition, "re-configuration failed due to not enough started members"),
            _ => Rejected(reason),
        }, context.CancellationToken);

    public static RpcException BadTransferee() => EtcdErrors.Of(StatusCode.FailedPrecondition, "bad leader transferee");

    private static RpcException NotFound() => EtcdErrors.Of(StatusCode.NotFound, "member not found");

    private static RpcException UrlTaken() => EtcdErrors.Of(StatusCode.FailedPrecondition, "Peer URLs already exists");

    private static RpcException Rejected(string reason) => EtcdErrors.Own(StatusCode.FailedPrecondition, reason);

    private static async Task<(EngineMember Found, IEnumerable<EngineMember> Others)> FindAsync(EtcdCall call, ulong id, ServerCallContext context)
    {
        IReadOnlyList<EngineMember> members = await call.View.GetCurrentMembersAsync(context.CancellationToken).ConfigureAwait(false);
        return (members.FirstOrDefault(member => member.Id == id) ?? throw NotFound(), members.Where(member => member.Id != id));
    }

    private static async Task<uint> FindNewNodeAsync(
        EtcdCall call, NodeAddress address, IReadOnlyList<EngineMember> members, CancellationToken cancellationToken)
    {
        uint id = await NodeProbe.IdAtAsync(call.View, address, cancellationToken).ConfigureAwait(false) ?? throw Rejected(
            $"no node is responding at {address}, so the membership was not changed. Unlike in etcd, a node must be running before it is added: "
            + "start it with an unused node_id, and list the current "
            + "members and the node itself (role = \"learner\") in its initial_cluster");

        // The engine would treat an existing member's ID with a new address as a move of that member.
        return members.Any(member => member.Id == id) ? throw EtcdErrors.Of(StatusCode.FailedPrecondition, "member ID already exist") : id;
    }

    private static NodeAddress AddressOf(RepeatedField<string> urls)
    {
        if (urls.Count > 1) throw EtcdErrors.Own(StatusCode.InvalidArgument, $"a member must have exactly one peer URL, but {urls.Count} were given");
        return urls is [var url] && url.Split("://", 2) is ["http" or "https", var rest] && NodeAddress.TryParse(rest, out NodeAddress address)
            ? address
            : throw EtcdErrors.Invalid("given member URLs are invalid");
    }

    /// <summary>Describes the members. A witness gets no client URL, because it has no data.</summary>
    private static async Task<Member[]> DescribeAsync(EtcdCall call, IEnumerable<EngineMember> members, ServerCallContext context)
    {
        EngineMember[] ordered = [.. members.OrderBy(member => member.Id)];
        Dictionary<uint, string> forClients = await call.Node.ClientAddresses.FindAsync(call.View, ordered, context.GetHttpContext()).ConfigureAwait(false);
        return [.. ordered.Select(member => Describe(call, member.Id, member.Address, forClients.GetValueOrDefault(member.Id), !member.IsVoter))];
    }

    private static Member Describe(EtcdCall call, uint id, string forPeers, string? forClients, bool isLearner)
    {
        string scheme = call.View.Options.UsesTls ? "https://" : "http://";
        Member member = new() { ID = id, Name = $"node{id}", PeerURLs = { scheme + forPeers }, IsLearner = isLearner };
        if (forClients is not null) member.ClientURLs.Add(scheme + forClients);
        return member;
    }
}
