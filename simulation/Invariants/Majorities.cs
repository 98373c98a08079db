using DEngine.Core.Members;

namespace DEngine.Simulation.Invariants;

/// <summary>
/// Computes quorums independently of the engine. A quorum is a majority of the voters or, in a joint configuration, a majority of the new voters and a majority
/// of the old ones.
/// </summary>
internal static class Majorities
{
    public static bool Agree(Membership membership, Func<Member, bool> agrees) => Agree(membership, agrees, static (agrees, member) => agrees(member));

    /// <summary>Returns true if the members that agree are a quorum. This overload needs no closure, and is for checks that run in every pass.</summary>
    public static bool Agree<TState>(Membership membership, TState state, Func<TState, Member, bool> agrees)
    {
        (int Voters, int Agreeing) now = default;
        (int Voters, int Agreeing) before = default;
        bool isJoint = false;
        foreach (ref readonly Member member in membership.Members)
        {
            if (member.Role == MembershipRole.Learner) continue;
            int vote = agrees(state, member) ? 1 : 0;
            isJoint |= member.Role > MembershipRole.Voter;
            if (member.Role is MembershipRole.Voter or MembershipRole.Joining) now = (now.Voters + 1, now.Agreeing + vote);
            if (member.Role != MembershipRole.Joining) before = (before.Voters + 1, before.Agreeing + vote);
        }

        return IsMajority(now) && (!isJoint || IsMajority(before));
    }

    private static bool IsMajority((int Voters, int Agreeing) count) => count.Agreeing > count.Voters / 2;
}
