namespace DEngine.Core.StateMachine.Json;

/// <summary>
/// Pairs the members of two versions of a record, so that a value which has moved to another member is compared with itself. Swapping the versions gives the
/// same pairs, as <see cref="ValueRule.Check"/> requires. The pairs therefore affect only the cost of a check, and never its result.
/// </summary>
internal static class MemberPairs
{
    /// <summary>The rounds of pairing, in order of preference: unchanged, moved, changed in place, and whatever is left.</summary>
    private static readonly (bool IsInPlace, bool IsSame)[] Rounds = [(true, true), (false, true), (true, false), (false, false)];

    /// <summary>
    /// Returns, for each member of the new version, the old value to compare it with. Each old value is used at most once, and only for a member with the same
    /// rule.
    /// </summary>
    /// <param name="rules">The rule of each member.</param>
    /// <param name="before">The members of the old version.</param>
    /// <param name="now">The members of the new version.</param>
    public static object?[] Find(ValueRule?[] rules, object?[] before, object?[] now)
    {
        object?[] partners = new object?[rules.Length];
        Span<bool> isPaired = stackalloc bool[rules.Length], isTaken = stackalloc bool[rules.Length];
        foreach ((bool isInPlace, bool isSame) in Rounds)
        {
            for (int member = 0; member < rules.Length; member++)
            {
                (int first, int last) = isInPlace ? (member, member) : (0, rules.Length - 1);
                for (int old = first; old <= last && !isPaired[member]; old++)
                {
                    if (isTaken[old] || rules[old] != rules[member] || (isSame && !ValueRule.IsSame(now[member], before[old]))) continue;
                    (partners[member], isPaired[member], isTaken[old]) = (before[old], true, true);
                }
            }
        }

        return partners;
    }
}
