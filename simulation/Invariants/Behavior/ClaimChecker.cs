using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Wire;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Invariants.Behavior;

/// <summary>
/// Checks that any problem which a node reports about a directory, to operators or to the directory's owner, has really happened to that directory. An operator
/// would wipe the directory in response.
/// </summary>
internal static class ClaimChecker
{
    public static void OnEvent(SimulatedWorld world, SimulatedNode node, MembershipEvent reported)
    {
        // A scenario can forge an identity notice, the message that tells a node that its directory is not the member's. The node cannot verify it.
        if (node.HasChangedDirectory || world.HasForged(node.Id, MessageKind.IdentityNotice)) return;
        bool isTrue = reported.Stage switch
        {
            MembershipStage.Replaced => false,
            MembershipStage.OlderImage => world.WasCopied(node.Id),
            MembershipStage.Removed => !reported.Membership.IsMember(node.Id) || world.Checker.CommittedMemberships.Any(members => !members.IsMember(node.Id)),
            MembershipStage.PeerReplaced => world.Nodes[(int)reported.Peer.Value - 1].HasChangedDirectory,
            MembershipStage.OtherCluster => world.Nodes.ToArray().Any(other => other.HasChangedDirectory),
            _ => true,
        };
        if (!isTrue && !world.Exemptions.ExemptsBlame(reported))
            throw new ViolationException($"TOLD {node.Id} reports {reported.Stage} {reported.Peer}, but no such thing has happened");
    }

    /// <summary>Checks a notice that tells a peer that it is not a member, or that the members know it by another directory.</summary>
    public static void OnNotice(RaftNode sender, SimulatedNode peer, in IdentityNotice notice)
    {
        if (!notice.Life.IsNone || peer.HasChangedDirectory || notice.At.Index < sender.Snapshot.Last.Index) return;
        Membership members = sender.MembershipAt(notice.At.Index);
        if (members.IsInitial || (members.Find(peer.Id) is { } member && (member.Identity.IsNone || member.Identity == peer.Identity)))
            throw new ViolationException($"TOLD {sender.Id} notifies {peer.Id} that it is not a member; the members are {members}");
    }
}
