using DEngine.Core.Members;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Disks;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Exemptions;

/// <summary>Finds the reasons why a cluster cannot make progress by design. It is consulted once, when a run has ended with a LIVE failure.</summary>
internal sealed class LivenessExemptions(SimulatedWorld world, RunPlan plan)
{
    /// <summary>
    /// Whether the nodes that can start are too few for a quorum. The oracle has confirmed each failed startup. Forming a new cluster requires all nodes, with
    /// intact disks.
    /// </summary>
    public bool LacksQuorumOfDisks => world.Checker.CommittedMembership is null
        ? Nodes.Any(node => node.HasOwnDirectory && node.Finding != DiskFinding.Intact)
        : Nodes.Any(node => node.HasOwnDirectory && node.Finding == DiskFinding.Unusable)
            && !world.IsQuorumOfAll(node => node.Finding != DiskFinding.Unusable && node.Node is not { Raft.IsAbandoned: true });

    /// <summary>
    /// Whether a witness is ahead of every remaining voter that stores data, none of those voters can be elected without it, and one of them has recently
    /// reported this.
    /// </summary>
    public bool IsOnlyWitnessLeft
    {
        get
        {
            SimulatedNode[] left = [.. Nodes.Where(node => node.Node is not null && world.TakesPart(node))];
            SimulatedNode[] servers = [.. left.Where(node => !node.LacksData && world.Members.IsVoter(node.Id))];
            bool CanWin(SimulatedNode server) => server.Node!.Raft.Membership.IsQuorum(
                voter => left.Any(node => node.Id == voter && node.Node!.Raft.Counts && LastOf(node) <= LastOf(server)));

            return left.Any(node => node.LacksData && servers.All(server => LastOf(server) < LastOf(node))) && !servers.Any(CanWin)
                && servers.Any(server => server.ReportsWitnessAhead);
        }
    }

    /// <summary>
    /// Whether voters were wiped and no node can be elected, because none knows a quorum whose members still have their directories and whose logs are not
    /// ahead of its own. A scenario may wipe any voters. The nemesis causes this when a leader promotes a node to voter at the instant that the node's disk is
    /// wiped.
    /// </summary>
    private bool AreTooManyVotersWiped =>
        world.Checker.PossibleMemberships.Any(members => members.Voters.ToArray().Any(voter => !world.IsIntact(voter, members))) && !Nodes.Any(CanBeElected);

    /// <summary>
    /// Whether corruption has destroyed the whole log of every remaining node. They would have to form the cluster again, which requires the voter that is down
    /// (Z4).
    /// </summary>
    public bool HaveAllLostTheirLogs => Nodes.Any(node => !world.TakesPart(node)) && Nodes.Where(world.TakesPart)
        .All(node => node.Node is { Raft: { IsRecovering: true, Membership.IsInitial: true, Log.LastIndex: 0 } } && node.Durable.Losses > 0);

    /// <summary>
    /// Whether every voter that could become leader has lost a value that no peer has. A node that has lost its whole log has no state and does not count, even
    /// if an operator has accepted that loss.
    /// </summary>
    private bool HasNoSoundState =>
        Nodes.Where(node =>
            node is { Node.Raft.Log.LastIndex: > 0, LacksData: false } && !AwaitsRecovery(node) && world.TakesPart(node) && world.Members.IsVoter(node.Id)
            && !IsTooFarBehind(node)).ToArray() is [_, ..] candidates
        && Array.TrueForAll(candidates, node => HasUnrecoverableValue(node) || WaitsForNodeWithLostValue(node));

    private SimulatedNode[] Nodes => world.Nodes.ToArray();

    /// <summary>Records the first exemption that applies.</summary>
    /// <param name="failure">The message of the liveness failure.</param>
    /// <returns>A description of the exemption, or null if none applies.</returns>
    public string? Take(string failure) =>
        world.Exemptions.RecordIfApplies(Exemption.NoQuorumOfDisks, LacksQuorumOfDisks) ? "too few nodes can start to form a quorum"
        : world.Exemptions.DivergedStates.ExemptsUndecided() ? "a diverged state has spread, and the other nodes are not a quorum"
        : world.Exemptions.RecordIfApplies(Exemption.OnlyWitnessLeft, failure.StartsWith("LIVE no progress", StringComparison.Ordinal) && IsOnlyWitnessLeft)
            ? "the nodes that stored the last entries that a witness has seen are gone"
        : world.Exemptions.RecordIfApplies(Exemption.VotersWiped, AreTooManyVotersWiped || HaveAllLostTheirLogs)
            ? "voters have lost their data directories, and the other nodes cannot elect a leader"
        : world.Exemptions.RecordIfApplies(Exemption.NoSoundState, HasNoSoundState)
            ? "every node that could become leader has lost a value that no other node has"
        : world.Exemptions.RecordIfApplies(Exemption.DurableStateLost, DurableStateExemption.Applies(world, plan, failure))
            ? "no node that is left can provide the state of a durable state machine"
        : null;

    /// <summary>
    /// Returns true if the leader is postponing this follower's repair. Only a full state transfer would repair the follower, which stores no entries during a
    /// transfer, and the quorum needs it while another voter is down. Meanwhile the follower stores every entry, but applies none.
    /// </summary>
    public bool IsRepairPostponed(SimulatedNode node) => !node.IsLeader && HasUnrecoverableValue(node)
        && world.Members.IsQuorum(voter => voter != node.Id)
        && !world.Members.IsQuorum(voter => voter != node.Id && world.TakesPart(Nodes[(int)voter.Value - 1]));

    /// <summary>Returns true if the node knows that it has lost a value that every other running member either does not have or has lost too.</summary>
    private bool HasUnrecoverableValue(SimulatedNode node) => node.HasLostValue && node.Pages!.Store.Lost.Any(
        lost => !Nodes.Any(peer => peer != node && world.TakesPart(peer) && node.Node!.Raft.Membership.IsMember(peer.Id) && HasSoundCopy(peer, lost)));

    /// <summary>
    /// Returns true if the node has accepted a data loss, and needs a snapshot from a voter that it can reach but that has an unrecoverable value. The node
    /// does not campaign then, because only an operator may give up entries that a running node holds (Y3).
    /// </summary>
    private bool WaitsForNodeWithLostValue(SimulatedNode node) => node.Node!.Raft.IsRecovering && Nodes.Any(
        other => other.Node is { Raft.Log: var log } && world.Members.IsVoter(other.Id) && HasUnrecoverableValue(other)
            && log.Last > LastOf(node) && DurableStateExemption.NeedsSnapshot(node, log)
            && !world.Network.IsCut(node.Position, other.Position) && !world.Network.IsCut(other.Position, node.Position));

    private static bool HasSoundCopy(SimulatedNode node, Row version) => node.Node?.Store?.Keys is { } keys
        && Enumerable.Range(0, keys.Changes.Count).SelectMany(at => new Row?[] { keys.Changes[at].Record, keys.Changes[at].Replaced })
            .Append(keys.Live.Find(version.KeyBytes))
            .Any(record => record is { } row && row.IsSameVersion(version) && row.Digest == version.Digest)
        && node.Pages?.Store.Lost.Any(lost => lost.IsSameVersion(version)) != true;

    private bool CanBeElected(SimulatedNode node)
    {
        if (node.Node is not { Raft.Membership: Membership members } || node.LacksData || !members.IsVoter(node.Id)) return false;
        bool Votes(NodeId voter) => world.IsIntact(voter, members) && MayVoteFor(world.Nodes[(int)voter.Value - 1], LastOf(node));

        // The election that forms a cluster needs every voter.
        return members.IsInitial ? !node.WasWiped && node.HasOwnDirectory && members.Voters.ToArray().All(Votes) : members.IsQuorum(Votes);
    }

    /// <summary>
    /// Returns true if no quorum would vote for the node's log, given that a recovering node does not vote. Only a state transfer from the other nodes could
    /// bring it up to date.
    /// </summary>
    private bool IsTooFarBehind(SimulatedNode node) => !node.Node!.Raft.Membership.IsQuorum(
        voter => world.Nodes[(int)voter.Value - 1] is var other && !AwaitsRecovery(other) && MayVoteFor(other, LastOf(node)));

    /// <summary>
    /// Returns true if the node is recovering lost data, and does not count toward quorums yet. A node whose loss has been accepted votes and
    /// campaigns, although it is still recovering.
    /// </summary>
    private static bool AwaitsRecovery(SimulatedNode node) => node.Node is { Raft: { IsRecovering: true, Counts: false } };

    private static bool MayVoteFor(SimulatedNode voter, LogPosition last) => voter.Node is null || LastOf(voter) <= last;

    private static LogPosition LastOf(SimulatedNode node) => node.Node!.Raft.Log.Last;
}
