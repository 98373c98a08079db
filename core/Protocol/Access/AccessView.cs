using DEngine.Protocol.KeyValue;

namespace DEngine.Protocol.Access;

/// <summary>The kind of a query about users and roles. The numbers are sent over the network, so never change them.</summary>
internal enum AccessQueryKind : byte
{
    AuthStatus = 0,
    ListUsers = 1,
    ListRoles = 2,
    GetUser = 3,
    GetRole = 4,

    /// <summary>Nodes support this query and the next one from release 0.4 on. The two role queries above omit permissions on services.</summary>
    ListRolesWithServices = 5,
    GetRoleWithServices = 6,
}

internal static class AccessQueryKindExtensions
{
    /// <summary>Returns the equivalent query for a node that does not support services.</summary>
    public static AccessQueryKind WithoutServices(this AccessQueryKind question) => question switch
    {
        AccessQueryKind.ListRolesWithServices => AccessQueryKind.ListRoles,
        AccessQueryKind.GetRoleWithServices => AccessQueryKind.GetRole,
        _ => question,
    };
}

/// <summary>The users and roles that one caller may see. It contains no password data.</summary>
internal sealed record AccessView(StoreAuthStatus Status, IReadOnlyList<StoreUser> Users, IReadOnlyList<StoreRole> Roles)
{
    /// <summary>
    /// Whether the caller may see all users and roles. A user without the root role sees only itself and its roles, and an unauthenticated caller sees only the
    /// status.
    /// </summary>
    public required AccessCheckResult FullAccess { get; init; }

    /// <summary>
    /// Whether service permissions were omitted from the roles, because clients before 0.4 cannot parse them. Only clients of 0.4 read this, as the response's
    /// <see cref="StoreResponse.More"/> flag, and then repeat the query.
    /// </summary>
    public bool OmitsServices { get; init; }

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
        AccessQueryKind.GetRole or AccessQueryKind.GetRoleWithServices when Roles.Any(role => role.Name == query.Name) => AccessCheckResult.Allowed,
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
