using DEngine.Core.Identity;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Orders;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Engine.Texts;
using DEngine.Network.Peers;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Runtime.EventLoop;

namespace DEngine.Engine;

/// <summary>Describes the node and its cluster's members as the event loop sees them. Use it only on the event loop.</summary>
internal sealed class StatusReport(NodeContext context, PeerNetwork network, MemberAddresses addresses)
{
    public static string NameOf(DirectoryStatus standing) => standing switch
    {
        DirectoryStatus.Member => EngineStatus.MemberStanding,
        DirectoryStatus.Replaced => "replaced",
        DirectoryStatus.OlderImage => "older_image",
        DirectoryStatus.Abandoned => "abandoned",
        DirectoryStatus.Removed => "removed",
        DirectoryStatus.OtherCluster => "other_cluster",
        _ => throw new InvariantViolationException($"unknown standing {standing}"),
    };

    public EngineStatus Of(Node node, TimeSpan now)
    {
        RaftNode raft = node.Raft;
        return new EngineStatus
        {
            NodeId = context.NodeId,
            Role = raft.Role switch
            {
                Role.Leader => NodeRole.Leader,
                Role.Candidate or Role.PreCandidate => NodeRole.Candidate,
                Role.Follower => raft.IsWitness ? NodeRole.Witness : NodeRole.Follower,
                _ => throw new InvariantViolationException($"unknown role {raft.Role}"),
            },
            Numbers = [.. NodeNumber.All.ToArray().Select(number => number.Of(node))],
            LeaderId = raft.Leader.IsNone ? null : raft.Leader.Value,
            FeatureLevel = raft.Membership.Level.ToString(),
            Digest = node.Digest,
            MembershipState = NameOf(raft.Standing),
            Recovering = raft.Recovery switch
            {
                RecoveryReason.None or RecoveryReason.Superseded => null,
                RecoveryReason.UnsyncedLost => "unsynced_lost",
                RecoveryReason.Damaged => "damaged",
                _ => throw new InvariantViolationException($"unknown reason {raft.Recovery}"),
            },
            MissingMembers = new PrintableList<uint>(raft.MissingMembers.Select(member => member.Value)),
            Members = new PrintableList<EngineMember>(raft.Membership.Members.ToArray().Select(member => CreateMember(member, node, now))),
        };
    }

    private EngineMember CreateMember(Member member, Node node, TimeSpan now)
    {
        RaftNode raft = node.Raft;
        NodeId id = member.Id;
        bool isSelf = id == raft.Id;
        PeerProgress? progress = null;
        if (raft.IsLeader)
        {
            foreach (PeerProgress peer in raft.Peers)
            {
                if (peer.Id == id) progress = peer;
            }
        }

        bool isSilent = now - progress?.LastContact >= TimeSpan.FromMilliseconds(context.Options.Election.ElectionTimeoutMaxMs) || raft.IsSilent(id, now);
        bool isReachable = isSelf || (network.IsConnected(id) && !isSilent);
        bool hasDigest = (node.TryGetReportedDigest(id, out long digestIndex, out ulong digest) && progress is not { IsReplaced: true }) || isSelf;
        if (isSelf) (digestIndex, digest) = (node.AppliedIndex, node.Digest);
        long? match = isSelf ? raft.DurableIndex : progress?.Match;
        (PreferenceStatus preference, TimeSpan? delay) = node.Preference.StatusOf(id, now);
        return new EngineMember
        {
            Id = id.Value,
            Address = member.Address ?? addresses.AddressOf(id),
            Role = id == raft.Leader ? NodeRole.Leader : !isReachable ? NodeRole.Unknown : member.IsWitness ? NodeRole.Witness
                : isSelf && raft.Role != Role.Follower ? NodeRole.Candidate
                : member.Role == MembershipRole.Learner ? NodeRole.Learner : NodeRole.Follower,
            Status = progress is { IsReplaced: true } ? "replaced" : raft.Membership.IsInitial && !member.IsVoter ? "not_joined" : StatusOf(member),
            IsVoter = member.IsVoter,
            Problem = progress switch
            {
                { IsReplaced: true } => EngineMember.Replaced,
                _ when !isReachable => EngineMember.Unreachable,
                _ when raft.IsWiped(id) => EngineMember.Replaced,
                { IsAbandoned: true } => "abandoned",
                { Recovery: not null } => "recovering",
                _ when node.IsDiskFull(id) => "storage_full",
                { State: ReplicationState.Snapshot } => "needs_snapshot",
                _ when raft.CommitIndex - progress?.Match > context.Options.Promotion.LearnerCatchupThreshold => "lagging",
                _ => null,
            },
            CatchUpStage = isReachable && progress is not null ? NameOf(progress.Stage) : null,
            Preference = NameOf(preference),
            PreferenceDelay = delay,
            LastHeard = now - progress?.HeardAt,
            RoundTrip = isReachable ? progress?.RoundTrip : null,
            MatchIndex = match,
            Lag = raft.IsLeader && match is { } known ? raft.Log.LastIndex - known : null,
            Digest = hasDigest ? digest : null,
            DigestIndex = hasDigest ? digestIndex : null,
        };
    }

    private static string? NameOf(PeerStage stage) => stage switch
    {
        PeerStage.Probing or PeerStage.Replicating => null,
        PeerStage.AwaitingSnapshot => "awaits_state",
        PeerStage.ReceivingSnapshot => "receives_state",
        PeerStage.InstallingSnapshot => "builds_state",
        PeerStage.CatchingUp or PeerStage.ProbingToCatchUp => "receives_log",
        _ => throw new InvariantViolationException($"unknown stage {stage}"),
    };

    private static string? NameOf(PreferenceStatus status) => status switch
    {
        PreferenceStatus.NotPreferred => null,
        PreferenceStatus.Preferred => "preferred",
        PreferenceStatus.Waiting => "waiting",
        PreferenceStatus.Suspended => "suspended",
        PreferenceStatus.NotVoter => "not_voter",
        PreferenceStatus.Unreachable => "unreachable",
        PreferenceStatus.DiskFull => "storage_full",
        PreferenceStatus.Behind => "behind",
        PreferenceStatus.StateMachineUnavailable => "state_machine_unavailable",
        _ => throw new InvariantViolationException($"unknown preference {status}"),
    };

    private static string StatusOf(in Member member) =>
        member.Role != MembershipRole.Learner ? "active"
        : member.Attributes.HasFlag(MemberAttributes.ReadOnly) ? "read_only"
        : member.IsPromotable || member.IsReplacing ? "promotable"
        : "no_vote";
}
