namespace DEngine.Core.StateMachine.Quotas;

/// <summary>
/// How much of a common room one owner may take without any setting: three times what is left. So the largest owner is refused first, and always leaves room.
/// Of 1,600 places the first greedy owner gets 1,200, a second one 300, and 100 remain for the others.
/// </summary>
internal static class OwnerShare
{
    public static bool IsUsedUp(long held, long free) => held > 0 && held >= 3 * free;
}
