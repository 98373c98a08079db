using DEngine.Protocol.Identity;
using DEngine.Protocol.Members;
using DEngine.Protocol.Primitives;

namespace DEngine.Engine.Texts;

/// <summary>What people are told about an order that is not done: why, and what to do.</summary>
internal static class OrderText
{
    private const string Recover = "If a majority of the voters is lost for good, see `dengine recover`.";

    public static string Of(MemberOrder order, in OrderAnswer answer)
    {
        uint node = answer.Node.Value;
        return answer.Status switch
        {
            OrderStatus.NoLeader when order.Kind == OrderKind.JoinSelf =>
                $"No leader has answered. See that a member in this node's initial_cluster runs, that the cluster has a leader, and that its nodes can reach {order.Address}.",
            OrderStatus.NoLeader or OrderStatus.Confirming or OrderStatus.Expired => $"No leader with a majority has answered: start the voters that are down. If one has moved, give it its new address in the initial_cluster of the others too, and restart them. {Recover}",
            OrderStatus.Begun => "The leader has begun with it.",
            OrderStatus.Busy => "A change of the members or of the leader is under way.",
            OrderStatus.NotHeard when answer.Address is { } address =>
                $"Node {node} does not answer the leader at {address}: start it there, with the same cluster_id, on an empty data directory or one of this cluster.",
            OrderStatus.NotHeard when order.Kind == OrderKind.Join => $"Node {node} does not answer the leader: start it, and give its address.",
            OrderStatus.NotHeard => $"Node {node} does not answer the leader, or does not count: start it if it is down, and see `dengine cluster`.",
            OrderStatus.NotCaughtUp when order.Kind == OrderKind.Transfer =>
                $"Node {node} does not count, so it cannot lead; `dengine cluster` says why. If it has lost its data directory, say `dengine replace {node}` first.",
            OrderStatus.NotCaughtUp => $"Node {node} has not caught up; `dengine cluster` shows its lag.",
            OrderStatus.NoQuorum => $"Of the voters that would remain, no majority answers: start or remove those that are down first. {Recover}",
            OrderStatus.NotMember or OrderStatus.NotJoined => $"Node {node} is not a member; `dengine cluster` lists them.",
            OrderStatus.NotVoter => $"Node {node} is a learner, and cannot lead: name a voter.",
            OrderStatus.ReadOnly => $"Node {node} is a read-only learner. To have it vote, remove it, start it with status = 0, and say `dengine join {node}`.",
            OrderStatus.LastVoter => "Too few voters with data would be left: add and promote another one first.",
            OrderStatus.Witness => $"Node {node} is a witness, and cannot lead: name a voter with data.",
            OrderStatus.NumberTaken =>
                $"Node {node} is a member already, at {answer.Address ?? "the address in initial_cluster"}. Give a new node a node_id of its own. If the member has moved with its data, stop it at the old address, start it at the new one, and say "
                + $"`dengine join {node} --address HOST:PORT`; if it has lost its data, say `dengine replace {node}`.",
            OrderStatus.AddressTaken => $"{answer.Address} is the address of node {node}. Use another one, or move or remove that node first.",
            OrderStatus.OtherAddress => $"The initial_cluster of node {node} gives it the address {answer.Address}, not {order.Address}: correct one of the two.",
            OrderStatus.WasRemoved => $"Node {node} has been removed, and stays out until an operator says `dengine join {node}`.",
            OrderStatus.Outdated => Outdated(node, answer.Level),
            OrderStatus.Unchecked => $"Authentication is on, and node {node} is a witness, no member, or has not caught up, so it cannot check a login. Ask a member with data.",
            OrderStatus.Unauthenticated or OrderStatus.Denied => "The leader has refused the caller, whose login or role root has ended.",
            _ => throw new InvariantViolationException($"{answer.Status} is no reason"),
        };
    }

    public static string Outdated(uint node, FeatureLevel needed) =>
        $"Node {node} runs a program that does not know the cluster's feature level {needed}. Install DEngine {needed} or later on it, and start it again.";
}
