using DEngine.Core.StateMachine.Access;
using DEngine.Network.Access;

namespace DEngine.Network.Limits;

/// <summary>Who holds a connection, a watch or a waiting request: a user, or an address where there is no login. One of the two is null.</summary>
internal readonly record struct Owner(string? User, string? Address)
{
    public static Owner Of(Caller caller, AccessState rights) => rights.IsEnabled && caller.UserIn(rights) is { } user ? new(user.Name, null) : new(null, caller.Origin);

    /// <summary>
    /// Whether a holder gives a place to a newcomer when none is free. It must have at least two more. With only one more, the two would swap roles, and take
    /// the same place from each other for ever.
    /// </summary>
    public static bool GivesWay(int held, int heldByNewcomer) => held >= heldByNewcomer + 2;
}
