using System.Text;
using System.Text.Unicode;
using DEngine.Protocol.KeyValue;

namespace DEngine.Protocol.Access;

/// <summary>Names and roles, as the log, snapshots and messages have them.</summary>
internal static class AccessFields
{
    /// <summary>The user that must exist, and the role that may do everything.</summary>
    public const string Root = "root";

    public const int NameBytesMax = 255;

    /// <summary>All users and roles together, as a snapshot has them. It decides what entries do: never change it.</summary>
    public const int StateBytesMax = 1 << 20;

    public static string? MistakeOfName(string what, string name) =>
        !string.IsNullOrEmpty(name) && Encoding.UTF8.GetByteCount(name) <= NameBytesMax && !name.Any(static sign => char.IsControl(sign) || sign == '\uFFFD')
            && Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(name)) == name
            ? null
            : $"A {what}'s name is 1 to {NameBytesMax} bytes of text without control characters.";

    public static FieldWriter Name(this FieldWriter fields, string name) => fields.Bytes(Encoding.UTF8.GetBytes(name));

    public static string Name(this FieldReader fields)
    {
        ReadOnlySpan<byte> bytes = fields.Bytes().Span;
        fields.Require(bytes.Length <= NameBytesMax && Utf8.IsValid(bytes));
        return fields.IsValid ? Encoding.UTF8.GetString(bytes) : "";
    }

    public static FieldWriter Names(this FieldWriter fields, IReadOnlyList<string> names)
    {
        fields.Number(names.Count);
        foreach (string name in names) fields.Name(name);
        return fields;
    }

    public static string[] Names(this FieldReader fields) => fields.List(int.MaxValue, Name);

    public static void Roles(this FieldWriter fields, IReadOnlyList<StoreRole> roles)
    {
        fields.Number(roles.Count);
        foreach (StoreRole role in roles) fields.Role(role);
    }

    public static void Role(this FieldWriter fields, StoreRole role)
    {
        fields.Name(role.Name).Number(role.Permissions.Count);
        foreach (KeyPermission permission in role.Permissions) fields.Range(permission.Keys).Byte((byte)permission.Access);
    }

    public static StoreRole[] Roles(this FieldReader fields) => fields.List(int.MaxValue, static fields => new StoreRole(
        fields.Name(), fields.List(int.MaxValue, static fields => new KeyPermission(fields.Range(), (KeyAccess)fields.Byte((byte)KeyAccess.ReadWrite)))));
}
