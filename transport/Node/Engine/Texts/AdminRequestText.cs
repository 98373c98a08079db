using DEngine.Protocol.Identity;
using DEngine.Protocol.Members;
using DEngine.Protocol.Primitives;

namespace DEngine.Engine.Texts;

/// <summary>The messages that explain why an admin request has not completed, and what to do.</summary>
internal static class AdminRequestText
{
    private const string Recover = "If a majority of the voters is permanently lost, see `dengine recover`.";
    private const string Status = "`dengine cluster` (GetStatusAsync)";

    public static string Of(AdminRequest request, in AdminResponse response)
    {
        uint node = response.Node.Value;
        return response.Status switch
        {
            AdminStatus.NoLeader when request.Kind == AdminRequestKind.JoinSelf =>
                "No leader responded. Check that a member in this node's initial_cluster is running, that the cluster has a leader, and that its nodes can "
                + $"reach {request.Address}.",
            AdminStatus.NoLeader or AdminStatus.Confirming or AdminStatus.Expired =>
                "No leader with a quorum responded: start the voters that are down. If a voter has moved, also update its address in the initial_cluster of "
                + $"the other nodes, and restart them. {Recover}",
            AdminStatus.Begun => "The leader has started the operation.",
            AdminStatus.Busy => "A membership change or a leader change is in progress.",
            AdminStatus.NotHeard when response.Address is { } address =>
                $"Node {node} does not respond to the leader at {address}: start it at that address, with the same cluster_id, and with a data directory that "
                + "is empty or belongs to this cluster.",
            AdminStatus.NotHeard when request.Kind == AdminRequestKind.Join =>
                $"Node {node} does not respond to the leader: start it, and specify its address.",
            AdminStatus.NotHeard =>
                $"Node {node} does not respond to the leader, or does not count toward the quorum: start it if it is down, and see {Status}.",
            AdminStatus.NotCaughtUp when request.Kind == AdminRequestKind.Transfer =>
                $"Node {node} cannot become the leader, because it does not count toward the quorum; {Status} shows why. If it has lost its data "
                + $"directory, run `dengine replace {node}` (ReplaceMemberAsync) first.",
            AdminStatus.NotCaughtUp => $"Node {node} has not caught up; {Status} shows its lag.",
            AdminStatus.NoQuorum =>
                "The change would lose the quorum, because no majority of the remaining voters responds: "
                + $"first start or remove the voters that are down. {Recover}",
            AdminStatus.NotMember or AdminStatus.NotJoined => $"Node {node} is not a member; {Status} lists the members.",
            AdminStatus.NotVoter => $"Node {node} is a learner, and cannot become the leader: specify a voter.",
            AdminStatus.ReadOnly =>
                $"Node {node} is a read-only learner. To make it a voter, remove it, start it with status = 0, and run `dengine join {node}` "
                + "(JoinMemberAsync).",
            AdminStatus.LastVoter when request.Kind == AdminRequestKind.StepDown =>
                "There is no other node to transfer leadership to: the leader is the only voter with data. Add and promote another node first.",
            AdminStatus.LastVoter => "Too few voters with data would be left: add and promote another one first.",
            AdminStatus.Witness => $"Node {node} is a witness, and cannot become the leader: specify a voter with data.",
            AdminStatus.NumberTaken =>
                $"Node {node} is already a member, at {response.Address ?? "the address in initial_cluster"}. A new node needs a unique node_id. If the member "
                + $"has moved with its data, stop it at the old address, start it at the new one, and run `dengine join {node} --address HOST:PORT` "
                + $"(JoinMemberAsync). If it has lost its data, run `dengine replace {node}` (ReplaceMemberAsync).",
            AdminStatus.AddressTaken => $"{response.Address} is the address of node {node}. Use another one, or move or remove that node first.",
            AdminStatus.OtherAddress =>
                $"The initial_cluster of node {node} gives it the address {response.Address}, not {request.Address}: correct one of the two.",
            AdminStatus.WasRemoved => $"Node {node} has been removed, and cannot rejoin until an operator runs `dengine join {node}` (JoinMemberAsync).",
            AdminStatus.Outdated => Outdated(node, response.Level),
            AdminStatus.Unchecked =>
                $"Node {node} cannot verify credentials, because it is a witness, is not a member, or has not caught up. Authentication is enabled, so send "
                + "the request to a member with data.",
            AdminStatus.Unauthenticated or AdminStatus.Denied =>
                "The leader rejected the request, because the caller's credentials are no longer valid, or the caller no longer has the root role.",
            _ => throw new InvariantViolationException($"{response.Status} is not a failure status"),
        };
    }

    public static string Outdated(uint node, FeatureLevel needed) =>
        $"Node {node} runs a DEngine version that does not support the cluster's feature level {needed}. "
        + $"Install DEngine {needed} or later on it, and restart it.";
}
