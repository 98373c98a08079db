using System.Text;
using System.Text.Unicode;
using DEngine.Protocol.KeyValue;

namespace DEngine.Protocol.Access;

/// <summary>Encodes and decodes names and roles for the log, snapshots and messages.</summary>
internal static class AccessFields
{
    /// <summary>The name of the user that must exist while authentication is on, and of the role that has full access.</summary>
    public const string Root = "root";

    public const int NameBytesMax = 255;

    /// <summary>
    /// The maximum size of all users and roles together, as encoded in a snapshot. It affects the outcome of log entries, so never change it.
    /// </summary>
    public const int StateBytesMax = 1 << 20;

    /// <summary>The tag that begins a role's permission on a service. A key range begins with 0 or 1.</summary>
    private const byte ServiceTag = 2;

    public static string? ValidateName(string what, string name) =>
        !string.IsNullOrEmpty(name) && Encoding.UTF8.GetByteCount(name) <= NameBytesMax && !name.Any(static sign => char.IsControl(sign) || sign == '\uFFFD')
            && Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(name)) == name
            ? null
            : $"A {what} name must be 1 to {NameBytesMax} bytes of text without control characters.";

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

    /// <summary>
    /// Writes a role. Its service permissions follow its key permissions in one list, so a role without service permissions has the same encoding as in earlier
    /// releases.
    /// </summary>
    public static void Role(this FieldWriter fields, StoreRole role)
    {
        fields.Name(role.Name).Number(role.Permissions.Count + role.ServicePermissions.Count);
        foreach (KeyPermission permission in role.Permissions) fields.Range(permission.Keys).Byte((byte)permission.Access);
        foreach (ServicePermission permission in role.ServicePermissions) fields.Byte(ServiceTag).ServicePermission(permission);
    }

    public static StoreRole[] Roles(this FieldReader fields) => fields.List(int.MaxValue, Role);

    public static void ServicePermission(this FieldWriter fields, ServicePermission permission) =>
        fields.Name(permission.Service).Byte((byte)permission.Access).Name(permission.Message);

    public static ServicePermission ServicePermission(this FieldReader fields) =>
        new(fields.Name(), (ServiceAccess)fields.Byte((byte)ServiceAccess.All), fields.Name());

    private static StoreRole Role(FieldReader fields)
    {
        string name = fields.Name();
        (List<KeyPermission> ofKeys, List<ServicePermission> ofServices) = ([], []);
        for (int left = fields.Count(); left > 0 && fields.IsValid; left--)
        {
            if (fields.TrySkip(ServiceTag)) ofServices.Add(fields.ServicePermission());
            else ofKeys.Add(new KeyPermission(fields.Range(), (KeyAccess)fields.Byte((byte)KeyAccess.ReadWrite)));
        }

        fields.Require(ofServices.TrueForAll(static permission => permission.ValidationError is null));
        return new StoreRole(name, ofKeys.ToArray()) { ServicePermissions = ofServices.ToArray() };
    }
}
