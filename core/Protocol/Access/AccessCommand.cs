using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;

namespace DEngine.Protocol.Access;

/// <summary>In the log: never renumber.</summary>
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

    /// <summary>From feature level 0.4 on, as is the next one.</summary>
    GrantServicePermission = 11,
    RevokeServicePermission = 12,
}

/// <summary>What came of an <see cref="AccessCommand"/>: the detail of its <see cref="StoreReply"/>. Anything but <see cref="Ok"/> has changed nothing. Never renumber.</summary>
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

    /// <summary>The user root keeps its role while authentication is on.</summary>
    RootRequired = 9,

    /// <summary>See <see cref="AccessFields.StateBytesMax"/>.</summary>
    Full = 10,
}

/// <summary>A change of users, roles or the switch, from feature level 0.2 on. Fields that its action does not use are empty.</summary>
internal sealed record AccessCommand(AccessAction Action, string User = "", string Role = "")
{
    private const byte Kind = 11;

    public PasswordHash? Password { get; init; }

    public KeyRange Keys { get; init; }

    public KeyAccess Access { get; init; }

    /// <summary>Only of the two actions for services. A revocation has no access in it.</summary>
    public ServicePermission? Service { get; init; }

    public bool NamesUser => Action is >= AccessAction.AddUser and <= AccessAction.RevokeRole;

    public bool NamesRole => Action >= AccessAction.GrantRole;

    public bool NamesKeys => Action is AccessAction.GrantPermission or AccessAction.RevokePermission;

    [MemberNotNullWhen(true, nameof(Service))]
    public bool NamesService => Action is AccessAction.GrantServicePermission or AccessAction.RevokeServicePermission;

    /// <summary>Why it can never succeed; null: it can.</summary>
    public string? Mistake =>
        (NamesUser ? AccessFields.MistakeOfName("user", User) : null) ?? (NamesRole ? AccessFields.MistakeOfName("role", Role) : null)
        ?? (NamesKeys && (Keys.IsSingleKey ? Keys.Start.IsEmpty : !Keys.Contains(Keys.Start.Span)) ? "The permission's key range is empty." : null)
        ?? (Action == AccessAction.GrantPermission && Access is < KeyAccess.Read or > KeyAccess.ReadWrite ? "A permission must be read, write or both." : null)
        ?? (!NamesService ? null : Action == AccessAction.GrantServicePermission ? Service.Mistake : Service.MistakeOfNames);

    public static bool IsIn(ReadOnlySpan<byte> command) => command is [Kind, ..];

    /// <summary>Whether it grants or revokes a permission on a service, which releases before 0.4 cannot read.</summary>
    public static bool IsOfService(ReadOnlySpan<byte> command) =>
        command is [Kind, (byte)AccessAction.GrantServicePermission or (byte)AccessAction.RevokeServicePermission, ..];

    /// <summary>Total: any bytes give a command without a <see cref="Mistake"/>, or null. The result owns its bytes.</summary>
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
        return fields.IsComplete && command.Mistake is null ? command : null;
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
