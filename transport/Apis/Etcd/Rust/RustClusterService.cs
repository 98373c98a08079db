using DEngine.Engine;
using DEngine.Etcd.Rpc.Rust;
using Grpc.Core;
using static DEngine.Etcd.Rpc.Rust.NodeMeta.Types;

namespace DEngine.Etcd.Rust;

/// <summary>Reports the members and the leader to clients of the Rust library d-engine. That library's calls between nodes are not served.</summary>
internal sealed class RustClusterService(EtcdNode node) : ClusterManagementService.ClusterManagementServiceBase
{
    /// <summary>Lists the members. Witnesses are omitted, because clients read from every node that is listed.</summary>
    public override async Task<ClusterMembership> GetClusterMetadata(MetadataRequest request, ServerCallContext context)
    {
        ClusterView view = node.Enter(context).View;
        (IReadOnlyList<EngineMember> members, long index) = await view.GetCommittedMembersAsync(context.CancellationToken).ConfigureAwait(false);
        Dictionary<uint, string> addresses = await node.ClientAddresses.FindAsync(view, members, context.GetHttpContext()).ConfigureAwait(false);
        uint? leader = view.Leader?.NodeId;
        ClusterMembership response = new() { Version = (ulong)index };
        if (leader is { } known) response.CurrentLeaderId = known;
        response.Nodes.AddRange(members.Where(member => addresses.ContainsKey(member.Id)).Select(member => new NodeMeta
        {
            Id = member.Id,
            Address = addresses[member.Id],
            Role = member.Id == leader ? Duty.Leader : member.IsVoter ? Duty.Follower : Duty.Learner,
            Status = member.IsVoter ? State.Active : member.Status == "read_only" ? State.ReadOnly : State.Promotable,
        }));
        return response;
    }

    public override Task<LeaderDiscoveryResponse> DiscoverLeader(LeaderDiscoveryRequest request, ServerCallContext context)
    {
        ClusterView view = node.Enter(context).View;
        LeaderInfo? leader = view.Leader;
        return Task.FromResult(
            new LeaderDiscoveryResponse { LeaderId = leader?.NodeId ?? 0, LeaderAddress = leader?.Address ?? "", Term = (ulong)view.Metrics.Term });
    }
}
