namespace DEngine.Core.StateMachine.Quotas;

/// <summary>
/// Limits how much of a shared capacity one owner may use by default: three times the capacity that is still free. The largest owner is therefore rejected
/// first, and always leaves some capacity free. Of 1,600 slots, a first greedy owner gets 1,200, a second one gets 300, and 100 remain for the others.
/// </summary>
internal static class OwnerShare
{
    public static bool IsUsedUp(long held, long free) => held > 0 && held >= 3 * free;
}
