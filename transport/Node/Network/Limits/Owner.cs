using DEngine.Core.StateMachine.Access;
using DEngine.Network.Access;

namespace DEngine.Network.Limits;

/// <summary>
/// The holder of a connection, a watch or a waiting request: a user, or an address if the caller is not authenticated. One of the two is null.
/// </summary>
internal readonly record struct Owner(string? User, string? Address)
{
    public static Owner Of(Caller caller, AccessState accessState) =>
        accessState.IsEnabled && caller.UserIn(accessState) is { } user ? new(user.Name, null) : new(null, caller.Origin);

    /// <summary>
    /// Returns whether a holder must give up a slot to a newcomer when none is free. It must have at least two more than the newcomer. With only one more, the
    /// two would swap roles, and take the same slot from each other forever.
    /// </summary>
    public static bool MustGiveUpSlot(int held, int heldByNewcomer) => held >= heldByNewcomer + 2;
}
