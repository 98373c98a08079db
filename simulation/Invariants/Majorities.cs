using DEngine.Core.Members;

namespace DEngine.Simulation.Invariants;

/// <summary>
/// What a quorum is, counted without the engine: a majority of the voters; of a joint configuration a majority of the new ones and a majority of the old.
/// </summary>
internal static class Majorities
{
    public static bool Agree(Membership membership, Func<Member, bool> agrees) => Agree(membership, agrees, static (agrees, member) => agrees(member));

    /// <summary>The same without a closure, for what is asked in every pass.</summary>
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
