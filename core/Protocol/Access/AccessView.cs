using DEngine.Protocol.KeyValue;

namespace DEngine.Protocol.Access;

/// <summary>The kind of a query about users and roles. The numbers are sent over the network, so never change them.</summary>
internal enum AccessQueryKind : byte
{
    AuthStatus = 0,
    ListUsers = 1,
    GetUser = 3,
    ListRoles = 5,
    GetRole = 6,
}

/// <summary>The users and roles that one caller may see. It contains no password data.</summary>
internal sealed record AccessView(StoreAuthStatus Status, IReadOnlyList<StoreUser> Users, IReadOnlyList<StoreRole> Roles)
{
    /// <summary>
    /// Whether the caller may see all users and roles. A user without the root role sees only itself and its roles, and an unauthenticated caller sees only the
    /// status.
    /// </summary>
    public required AccessCheckResult FullAccess { get; init; }

    public static AccessView Read(FieldReader fields) => new(
        new StoreAuthStatus(fields.Flags(1)[0], fields.Number(min: 0)),
        fields.List(int.MaxValue, static fields => new StoreUser(fields.Name(), fields.Names(), fields.Flags(1)[0])), fields.Roles())
    {
        FullAccess = (AccessCheckResult)fields.Byte((byte)AccessCheckResult.Denied),
    };

    public AccessCheckResult Authorize(StoreQuery.Users query) => query.Question switch
    {
        AccessQueryKind.AuthStatus => AccessCheckResult.Allowed,
        AccessQueryKind.GetUser when Users.Any(user => user.Name == query.Name) => AccessCheckResult.Allowed,
        AccessQueryKind.GetRole when Roles.Any(role => role.Name == query.Name) => AccessCheckResult.Allowed,
        _ => FullAccess,
    };

    public void Write(FieldWriter fields)
    {
        fields.Flags(Status.IsEnabled).Number(Status.Revision).Number(Users.Count);
        foreach (StoreUser user in Users) fields.Name(user.Name).Names(user.Roles).Flags(user.HasPassword);
        fields.Roles(Roles);
        fields.Byte((byte)FullAccess);
    }
}
