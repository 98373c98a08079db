using DEngine.Protocol.KeyValue;

namespace DEngine.Protocol.Access;

/// <summary>What a caller wants to know of users and roles. On the wire: never renumber.</summary>
internal enum AccessQuestion : byte
{
    AuthStatus = 0,
    ListUsers = 1,
    ListRoles = 2,
    GetUser = 3,
    GetRole = 4,

    /// <summary>Nodes know this and the next one from release 0.4 on. The two questions about roles above leave out permissions on services.</summary>
    ListRolesWithServices = 5,
    GetRoleWithServices = 6,
}

internal static class AccessQuestions
{
    /// <summary>The same question for a node that knows no services.</summary>
    public static AccessQuestion WithoutServices(this AccessQuestion question) => question switch
    {
        AccessQuestion.ListRolesWithServices => AccessQuestion.ListRoles,
        AccessQuestion.GetRoleWithServices => AccessQuestion.GetRole,
        _ => question,
    };
}

/// <summary>The users and roles that one caller may see. It holds nothing of a password.</summary>
internal sealed record AccessView(StoreAuthStatus Status, IReadOnlyList<StoreUser> Users, IReadOnlyList<StoreRole> Roles)
{
    /// <summary>Whether it has all. A user without the root role sees itself and its roles, and a caller without a login sees the status alone.</summary>
    public required AccessVerdict Whole { get; init; }

    /// <summary>
    /// Its roles have permissions on services that are left out, because clients before 0.4 cannot read them. Only clients of 0.4 read this, as the answer's flag
    /// <see cref="StoreAnswer.More"/>, and then ask again.
    /// </summary>
    public bool OmitsServices { get; init; }

    public static AccessView Read(FieldReader fields) => new(
        new StoreAuthStatus(fields.Flags(1)[0], fields.Number(min: 0)),
        fields.List(int.MaxValue, static fields => new StoreUser(fields.Name(), fields.Names(), fields.Flags(1)[0])), fields.Roles())
    {
        Whole = (AccessVerdict)fields.Byte((byte)AccessVerdict.Denied),
    };

    public AccessVerdict VerdictOn(StoreQuery.Users query) => query.Question switch
    {
        AccessQuestion.AuthStatus => AccessVerdict.Allowed,
        AccessQuestion.GetUser when Users.Any(user => user.Name == query.Name) => AccessVerdict.Allowed,
        AccessQuestion.GetRole or AccessQuestion.GetRoleWithServices when Roles.Any(role => role.Name == query.Name) => AccessVerdict.Allowed,
        _ => Whole,
    };

    public void Write(FieldWriter fields)
    {
        fields.Flags(Status.IsEnabled).Number(Status.Revision).Number(Users.Count);
        foreach (StoreUser user in Users) fields.Name(user.Name).Names(user.Roles).Flags(user.HasPassword);
        fields.Roles(Roles);
        fields.Byte((byte)Whole);
    }
}
