using DEngine.Protocol.Access;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Access;

/// <content>What commands do. The rules are etcd's.</content>
internal sealed partial class AccessState
{
    /// <summary>The state behind a command; this one if it is refused.</summary>
    public AccessState After(AccessCommand command, long index, out AccessStatus status)
    {
        (Account? user, StoreRole? role) = (FindUser(command.User), _roleByName.GetValueOrDefault(command.Role));
        status = RefusalOf(command, user, role);
        if (status != AccessStatus.Ok) return this;
        AccessState next = Change(command, index, user!, role!);
        bool adds = command.Action is AccessAction.AddUser or AccessAction.AddRole or AccessAction.GrantRole or AccessAction.GrantPermission;
        if (!adds || next.Bytes.Length <= AccessFields.StateBytesMax) return next;
        status = AccessStatus.Full;
        return this;
    }

    private static IEnumerable<KeyPermission> Besides(StoreRole role, KeyRange keys) => role.Permissions.Where(given => KeySet.Order.Compare(given.Keys, keys) != 0);

    private AccessStatus RefusalOf(AccessCommand command, Account? user, StoreRole? role) => command.Action switch
    {
        AccessAction.Enable => FindUser(AccessFields.Root) is not { } root ? AccessStatus.RootUserMissing
            : root.Has(AccessFields.Root) ? AccessStatus.Ok : AccessStatus.RootRoleMissing,
        AccessAction.AddUser => user is null ? AccessStatus.Ok : AccessStatus.UserExists,
        AccessAction.AddRole => role is null ? AccessStatus.Ok : AccessStatus.RoleExists,
        _ when IsEnabled && command is { Action: AccessAction.DeleteUser, User: AccessFields.Root } or { Action: AccessAction.DeleteRole, Role: AccessFields.Root }
            or { Action: AccessAction.RevokeRole, User: AccessFields.Root, Role: AccessFields.Root } => AccessStatus.RootRequired,
        _ when command.NamesUser && user is null => AccessStatus.UserNotFound,
        AccessAction.RevokeRole => user!.Has(command.Role) ? AccessStatus.Ok : AccessStatus.RoleNotGranted,

        // The root role can be granted without being added.
        AccessAction.GrantRole when command.Role == AccessFields.Root => AccessStatus.Ok,
        _ when command.NamesRole && role is null => AccessStatus.RoleNotFound,
        AccessAction.RevokePermission when Besides(role!, command.Keys).Count() == role!.Permissions.Count => AccessStatus.PermissionNotGranted,
        _ => AccessStatus.Ok,
    };

    private AccessState Change(AccessCommand command, long index, Account user, StoreRole role)
    {
        IEnumerable<Account> otherUsers = _users.Where(other => other.Name != command.User);
        IEnumerable<StoreRole> otherRoles = _roles.Where(other => other.Name != command.Role);
        return command.Action switch
        {
            AccessAction.Enable => IsEnabled ? this : new(index, enabledAt: index, _users, _roles),
            AccessAction.Disable => IsEnabled ? new(index, enabledAt: 0, _users, _roles) : this,
            AccessAction.AddUser => WithUser(new Account(command.User, index, command.Password, [])),
            AccessAction.DeleteUser => new(index, EnabledAt, otherUsers, _roles),
            AccessAction.ChangePassword => WithUser(user with { Login = index, Password = command.Password }),
            AccessAction.GrantRole => WithUser(user with { Roles = [.. user.Without(command.Role).Roles.Append(command.Role).Order(StringComparer.Ordinal)] }),
            AccessAction.RevokeRole => WithUser(user.Without(command.Role)),
            AccessAction.AddRole => WithRole([]),
            AccessAction.DeleteRole => new(index, EnabledAt, _users.Select(each => each.Without(command.Role)), otherRoles),
            AccessAction.GrantPermission => WithRole(Besides(role, command.Keys).Append(new KeyPermission(command.Keys, command.Access))),
            AccessAction.RevokePermission => WithRole(Besides(role, command.Keys)),
            _ => throw new InvariantViolationException($"unknown action {command.Action}"),
        };

        AccessState WithUser(Account changed) => new(index, EnabledAt, otherUsers.Append(changed), _roles);

        AccessState WithRole(IEnumerable<KeyPermission> permissions) =>
            new(index, EnabledAt, _users, otherRoles.Append(new StoreRole(command.Role, [.. permissions.OrderBy(static given => given.Keys, KeySet.Order)])));
    }
}
