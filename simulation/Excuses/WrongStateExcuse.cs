using DEngine.Core.Members;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Excuses;

/// <summary>
/// <see cref="Excuse.WrongStateSpread"/>. A leader gives its state away in snapshots before any node knows that it is wrong, and the comparison goes by
/// majority. Only the members that are in effect when a check fails count.
/// </summary>
internal sealed class WrongStateExcuse(SimulatedWorld world)
{
    /// <summary>It stays undecided which state is right: for want of the voters that are wrong or have stopped, the right ones are no majority.</summary>
    public bool LacksRightMajority => world.Checker.PossibleMemberships.Any(members =>
        !Majorities.Agree(members, voter => IsRight(voter, members)) && members.Members.ToArray().Any(IsWrongVoter));

    /// <summary>Whether a node may stop although its state is right: those that have been wrong are a majority of its members.</summary>
    public bool ExcusesStop(SimulatedNode node) =>
        world.Excuses.Take(Excuse.WrongStateSpread, Majorities.Agree(node.Node!.Raft.Membership, voter => world.Divergence.WasWrong(NodeOf(voter))));

    public bool ExcusesUndecided() => world.Excuses.Take(Excuse.WrongStateSpread, LacksRightMajority);

    private bool IsWrongVoter(Member member) => member.Role != MembershipRole.Learner && NodeOf(member) is var node && world.Divergence.WasWrong(node)
        && (node.HasGoneWrong || node.Aftermath == Aftermath.Down);

    private bool IsRight(Member voter, Membership members) =>
        world.IsIntact(voter.Id, members) && NodeOf(voter) is { HasGoneWrong: false, IsBroken: false, Aftermath: not Aftermath.Down } node
        && node.Node is not { Raft.IsAbandoned: true };

    private SimulatedNode NodeOf(Member member) => world.Nodes[(int)member.Id.Value - 1];
}
