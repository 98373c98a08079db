using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;

namespace DEngine.Protocol.Access;

/// <summary>The action of an <see cref="AccessCommand"/>. The numbers are stored in the log, so never change them.</summary>
internal enum AccessAction : byte
{
    Enable = 0,
    Disable = 1,
    AddUser = 2,
    DeleteUser = 3,
    ChangePassword = 4,
    GrantRole = 5,
    RevokeRole = 6,
    AddRole = 7,
    DeleteRole = 8,
    GrantPermission = 9,
    RevokePermission = 10,

    /// <summary>This action and the next one need feature level 0.4.</summary>
    GrantServicePermission = 11,
    RevokeServicePermission = 12,
}

/// <summary>
/// The result of an <see cref="AccessCommand"/>, which is returned as the detail of its <see cref="StoreReply"/>. Any status other than <see cref="Ok"/> means
/// that nothing was changed. Never change the numbers.
/// </summary>
internal enum AccessStatus : byte
{
    Ok = 0,
    UserExists = 1,
    UserNotFound = 2,
    RoleExists = 3,
    RoleNotFound = 4,
    RoleNotGranted = 5,
    PermissionNotGranted = 6,
    RootUserMissing = 7,
    RootRoleMissing = 8,

    /// <summary>The root user must keep the root role while authentication is on.</summary>
    RootRequired = 9,

    /// <summary>The users and roles would exceed <see cref="AccessFields.StateBytesMax"/>.</summary>
    Full = 10,
}

/// <summary>
/// A command that changes users or roles, or turns authentication on or off. It needs feature level 0.2. Fields that its action does not use are empty.
/// </summary>
internal sealed record AccessCommand(AccessAction Action, string User = "", string Role = "")
{
    private const byte Kind = 11;

    public PasswordHash? Password { get; init; }

    public KeyRange Keys { get; init; }

    public KeyAccess Access { get; init; }

    /// <summary>The service permission, which only the two service actions use. In a revocation, its access is empty.</summary>
    public ServicePermission? Service { get; init; }

    public bool NamesUser => Action is >= AccessAction.AddUser and <= AccessAction.RevokeRole;

    public bool NamesRole => Action >= AccessAction.GrantRole;

    public bool NamesKeys => Action is AccessAction.GrantPermission or AccessAction.RevokePermission;

    [MemberNotNullWhen(true, nameof(Service))]
    public bool NamesService => Action is AccessAction.GrantServicePermission or AccessAction.RevokeServicePermission;

    /// <summary>The reason why the command can never succeed, or null if it is valid.</summary>
    public string? ValidationError =>
        (NamesUser ? AccessFields.ValidateName("user", User) : null) ?? (NamesRole ? AccessFields.ValidateName("role", Role) : null)
        ?? (NamesKeys && (Keys.IsSingleKey ? Keys.Start.IsEmpty : !Keys.Contains(Keys.Start.Span)) ? "The permission's key range is empty." : null)
        ?? (Action == AccessAction.GrantPermission && Access is < KeyAccess.Read or > KeyAccess.ReadWrite ? "A permission must be read, write or both." : null)
        ?? (!NamesService ? null : Action == AccessAction.GrantServicePermission ? Service.ValidationError : Service.NameValidationError);

    public static bool IsIn(ReadOnlySpan<byte> command) => command is [Kind, ..];

    /// <summary>Returns true if a command grants or revokes a permission on a service. Releases before 0.4 cannot parse such a command.</summary>
    public static bool IsOfService(ReadOnlySpan<byte> command) =>
        command is [Kind, (byte)AccessAction.GrantServicePermission or (byte)AccessAction.RevokeServicePermission, ..];

    /// <summary>
    /// Parses a command. For any input, it returns either a command without a <see cref="ValidationError"/> or null, and never throws.
    /// The result owns its bytes.
    /// </summary>
    public static AccessCommand? TryRead(ReadOnlySpan<byte> bytes)
    {
        if (!IsIn(bytes) || bytes.Length > AccessFields.StateBytesMax) return null;
        var fields = new FieldReader(bytes[1..].ToArray());
        var command = new AccessCommand((AccessAction)fields.Byte((byte)AccessAction.RevokeServicePermission), fields.Name(), fields.Name())
        {
            Password = PasswordHash.Read(fields),
            Keys = fields.Range(),
            Access = (KeyAccess)fields.Byte((byte)KeyAccess.ReadWrite),
            Service = IsOfService(bytes) ? fields.ServicePermission() : null,
        };
        return fields.IsComplete && command.ValidationError is null ? command : null;
    }

    public CommandBuffer Encode()
    {
        var bytes = new ArrayBufferWriter<byte>();
        FieldWriter fields = new FieldWriter(bytes).Byte(Kind).Byte((byte)Action).Name(User).Name(Role);
        PasswordHash.Write(fields, Password);
        fields.Range(Keys).Byte((byte)Access);
        if (NamesService) fields.ServicePermission(Service);
        return CommandBuffer.Copy(bytes.WrittenSpan);
    }
}
