using DEngine.Core.Members;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Exemptions;

/// <summary>
/// Defines the bounds of <see cref="Exemption.WrongStateSpread"/>. A leader distributes its state in snapshots before any node knows
/// that the state is incorrect, and digest comparison is decided by majority. Only the membership in effect when a check fails counts.
/// </summary>
internal sealed class DivergedStateExemption(SimulatedWorld world)
{
    /// <summary>
    /// Whether it remains undecided which state is correct, because the correct voters are not a majority without those that diverged or stopped.
    /// </summary>
    public bool LacksCorrectMajority => world.Checker.PossibleMemberships.Any(members =>
        !Majorities.Agree(members, voter => IsCorrect(voter, members)) && members.Members.ToArray().Any(IsWrongVoter));

    /// <summary>Returns true if a node may stop although its state is correct, because a majority of its voters have had an incorrect state.</summary>
    public bool ExemptsStop(SimulatedNode node) =>
        world.Exemptions.RecordIfApplies(Exemption.WrongStateSpread,
            Majorities.Agree(node.Node!.Raft.Membership, voter => world.Divergence.WasWrong(NodeOf(voter))));

    public bool ExemptsUndecided() => world.Exemptions.RecordIfApplies(Exemption.WrongStateSpread, LacksCorrectMajority);

    private bool IsWrongVoter(Member member) => member.Role != MembershipRole.Learner && NodeOf(member) is var node && world.Divergence.WasWrong(node)
        && (node.HasDiverged || node.FinalState == FinalState.Down);

    private bool IsCorrect(Member voter, Membership members) =>
        world.IsIntact(voter.Id, members) && NodeOf(voter) is { HasDiverged: false, IsBroken: false, FinalState: not FinalState.Down } node
        && node.Node is not { Raft.IsAbandoned: true };

    private SimulatedNode NodeOf(Member member) => world.Nodes[(int)member.Id.Value - 1];
}
