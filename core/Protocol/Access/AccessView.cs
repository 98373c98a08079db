using DEngine.Protocol.KeyValue;

namespace DEngine.Protocol.Access;

/// <summary>The users and roles that one caller may see. It holds nothing of a password.</summary>
internal sealed record AccessView(StoreAuthStatus Status, IReadOnlyList<StoreUser> Users, IReadOnlyList<StoreRole> Roles)
{
    /// <summary>Whether it has all. A user without the root role sees itself and its roles, and a caller without a login sees the status alone.</summary>
    public required AccessVerdict Whole { get; init; }

    public static AccessView Read(FieldReader fields) => new(
        new StoreAuthStatus(fields.Flags(1)[0], fields.Number(min: 0)),
        fields.List(int.MaxValue, static fields => new StoreUser(fields.Name(), fields.Names(), fields.Flags(1)[0])), fields.Roles())
    {
        Whole = (AccessVerdict)fields.Byte((byte)AccessVerdict.Denied),
    };

    public void Write(FieldWriter fields)
    {
        fields.Flags(Status.IsEnabled).Number(Status.Revision).Number(Users.Count);
        foreach (StoreUser user in Users) fields.Name(user.Name).Names(user.Roles).Flags(user.HasPassword);
        fields.Roles(Roles);
        fields.Byte((byte)Whole);
    }
}
