using DEngine.Protocol.Access;
using DEngine.Protocol.KeyValue;

namespace DEngine.Core.StateMachine.Access;

/// <summary>A user.</summary>
/// <param name="Name">The user's unique name.</param>
/// <param name="LoginId">
/// The login ID: the index of the entry that created the user or last set its password. Tokens, sessions and commands identify the user by this number, and
/// become invalid when it changes.
/// </param>
/// <param name="Password">The password hash, or null if the user can authenticate only with a certificate.</param>
/// <param name="Roles">The names of the user's roles, in ordinal order.</param>
internal sealed record Account(string Name, long LoginId, PasswordHash? Password, string[] Roles)
{
    public static Account Read(FieldReader fields)
    {
        var user = new Account(fields.Name(), fields.Number(min: 1), PasswordHash.Read(fields), fields.Names());
        fields.Require(user.Name.Length > 0 && user.Roles.Zip(user.Roles.Skip(1), string.CompareOrdinal).All(static order => order < 0));
        return user;
    }

    public void Write(FieldWriter fields)
    {
        PasswordHash.Write(fields.Name(Name).Number(LoginId), Password);
        fields.Names(Roles);
    }

    public bool Has(string role) => Array.BinarySearch(Roles, role, StringComparer.Ordinal) >= 0;

    public Account Without(string role) => Has(role) ? this with { Roles = Array.FindAll(Roles, other => other != role) } : this;

    public StoreUser Describe() => new(Name, [.. Roles], Password is not null);
}
