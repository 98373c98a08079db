using DEngine.Protocol.Access;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Access;

/// <summary>Validates and applies the commands that change users and roles. The rules are the same as etcd's.</summary>
internal static class AccessRules
{
    public static AccessStatus Validate(AccessCommand command, AccessTables tables, bool isEnabled)
    {
        (Account? user, StoreRole? role) = (tables.FindUser(command.User), tables.FindRole(command.Role));
        return command.Action switch
        {
            AccessAction.Enable => ValidateEnable(tables),
            AccessAction.AddUser => user is null ? AccessStatus.Ok : AccessStatus.UserExists,
            AccessAction.AddRole => role is null ? AccessStatus.Ok : AccessStatus.RoleExists,
            _ when isEnabled
                && command is { Action: AccessAction.DeleteUser, User: AccessFields.Root } or { Action: AccessAction.DeleteRole, Role: AccessFields.Root }
                or { Action: AccessAction.RevokeRole, User: AccessFields.Root, Role: AccessFields.Root } => AccessStatus.RootRequired,
            _ when command.NamesUser && user is null => AccessStatus.UserNotFound,
            AccessAction.RevokeRole => user!.Has(command.Role) ? AccessStatus.Ok : AccessStatus.RoleNotGranted,
            AccessAction.GrantRole when tables.MayGrant(command.Role) => AccessStatus.Ok,
            _ when command.NamesRole && role is null => AccessStatus.RoleNotFound,
            AccessAction.RevokePermission when PermissionsExcept(role!, command.Keys).Count() == role!.Permissions.Count => AccessStatus.PermissionNotGranted,
            AccessAction.RevokeServicePermission when PermissionsExcept(role!, command.Service!).Count() == role!.ServicePermissions.Count =>
                AccessStatus.PermissionNotGranted,
            _ => AccessStatus.Ok,
        };
    }

    public static AccessStatus ValidateEnable(AccessTables tables) =>
        tables.FindUser(AccessFields.Root) is not { } root ? AccessStatus.RootUserMissing
            : root.Has(AccessFields.Root) ? AccessStatus.Ok : AccessStatus.RootRoleMissing;

    /// <summary>Returns the tables after a command. The command must name a user or a role, and must not have been rejected.</summary>
    public static AccessTables Apply(AccessCommand command, AccessTables tables, long index)
    {
        (Account user, StoreRole role) = (tables.FindUser(command.User)!, tables.FindRole(command.Role)!);
        return command.Action switch
        {
            AccessAction.AddUser => tables.With(new Account(command.User, index, command.Password, [])),
            AccessAction.DeleteUser => tables.Without(user),
            AccessAction.ChangePassword => tables.With(user with { LoginId = index, Password = command.Password }),
            AccessAction.GrantRole =>
                tables.With(user with { Roles = [.. user.Without(command.Role).Roles.Append(command.Role).Order(StringComparer.Ordinal)] }),
            AccessAction.RevokeRole => tables.With(user.Without(command.Role)),
            AccessAction.AddRole => tables.With(new StoreRole(command.Role, [])),
            AccessAction.DeleteRole => tables.Without(role),
            AccessAction.GrantPermission => WithKeys(PermissionsExcept(role, command.Keys).Append(new KeyPermission(command.Keys, command.Access))),
            AccessAction.RevokePermission => WithKeys(PermissionsExcept(role, command.Keys)),
            AccessAction.GrantServicePermission => WithServices(PermissionsExcept(role, command.Service!).Append(command.Service!)),
            AccessAction.RevokeServicePermission => WithServices(PermissionsExcept(role, command.Service!)),
            _ => throw new InvariantViolationException($"{command.Action} does not change a user or a role"),
        };

        AccessTables WithKeys(IEnumerable<KeyPermission> permissions) =>
            tables.With(role with { Permissions = [.. permissions.OrderBy(static given => given.Keys, KeySet.Order)] });

        AccessTables WithServices(IEnumerable<ServicePermission> permissions) =>
            tables.With(role with { ServicePermissions = [.. permissions.Order(ServicePermission.Order)] });
    }

    private static IEnumerable<KeyPermission> PermissionsExcept(StoreRole role, KeyRange keys) =>
        role.Permissions.Where(given => KeySet.Order.Compare(given.Keys, keys) != 0);

    private static IEnumerable<ServicePermission> PermissionsExcept(StoreRole role, ServicePermission named) =>
        role.ServicePermissions.Where(given => ServicePermission.Order.Compare(given, named) != 0);
}
