using System.Security.Cryptography;
using System.Text;
using DEngine.Protocol.Access;
using DEngine.Protocol.Primitives;
using DEngine.Store;

namespace DEngine;

/// <summary>
/// A cluster's users, roles and the switch that requires logins: <see cref="IKeyValueClient.Auth"/>. Changes need feature level 0.2. While authentication is on
/// they need the role <c>root</c>, or the client of an embedded node. Any thread.
/// </summary>
/// <remarks>A refusal is an <see cref="InvalidRequestException"/> whose code names the cause, such as <see cref="ErrorCodes.UserExists"/>.</remarks>
public sealed class StoreAuth
{
    private readonly StoreCalls _calls;

    internal StoreAuth(StoreCalls calls) => _calls = calls;

    /// <summary>Of the hashes that it makes.</summary>
    internal int Iterations { get; set; } = PasswordHash.DefaultIterations;

    /// <summary>Requires a login of every caller from the network. The user <c>root</c> must have the role <c>root</c>.</summary>
    public Task EnableAsync(CancellationToken cancellationToken = default) => ChangeAsync(new(AccessAction.Enable), cancellationToken);

    /// <summary>Lets every caller do everything. Users and roles are kept, and tokens end.</summary>
    public Task DisableAsync(CancellationToken cancellationToken = default) => ChangeAsync(new(AccessAction.Disable), cancellationToken);

    /// <summary>Whether logins are required. Any caller may ask.</summary>
    public async Task<StoreAuthStatus> GetStatusAsync(CancellationToken cancellationToken = default) =>
        (await _calls.GetAccessAsync(AccessQuestion.AuthStatus, "", cancellationToken).ConfigureAwait(false)).Status;

    /// <summary>Adds a user without a role.</summary>
    /// <param name="name">1 to 255 bytes.</param>
    /// <param name="password">Only its hash leaves this process. Null: only a certificate with the user's name logs it in.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    public async Task AddUserAsync(string name, string? password, CancellationToken cancellationToken = default) =>
        await ChangeAsync(new(AccessAction.AddUser, name) { Password = await HashAsync(password).ConfigureAwait(false) }, cancellationToken).ConfigureAwait(false);

    /// <summary>Sets a user's password, or with null removes it. The user's tokens and logins end.</summary>
    public async Task ChangePasswordAsync(string name, string? password, CancellationToken cancellationToken = default) =>
        await ChangeAsync(new(AccessAction.ChangePassword, name) { Password = await HashAsync(password).ConfigureAwait(false) }, cancellationToken).ConfigureAwait(false);

    /// <summary>Deletes a user. Its tokens, logins and watches end.</summary>
    public Task DeleteUserAsync(string name, CancellationToken cancellationToken = default) => ChangeAsync(new(AccessAction.DeleteUser, name), cancellationToken);

    /// <summary>Gives a user a role. The role <c>root</c> need not be added first.</summary>
    public Task GrantRoleAsync(string user, string role, CancellationToken cancellationToken = default) => ChangeAsync(new(AccessAction.GrantRole, user, role), cancellationToken);

    /// <summary>Takes a role from a user.</summary>
    public Task RevokeRoleAsync(string user, string role, CancellationToken cancellationToken = default) => ChangeAsync(new(AccessAction.RevokeRole, user, role), cancellationToken);

    /// <summary>Adds a role without a permission.</summary>
    public Task AddRoleAsync(string name, CancellationToken cancellationToken = default) => ChangeAsync(new(AccessAction.AddRole, Role: name), cancellationToken);

    /// <summary>Deletes a role, and takes it from its users.</summary>
    public Task DeleteRoleAsync(string name, CancellationToken cancellationToken = default) => ChangeAsync(new(AccessAction.DeleteRole, Role: name), cancellationToken);

    /// <summary>Gives a role a permission. It replaces one on the same key or range.</summary>
    public Task GrantPermissionAsync(string role, KeyRange keys, KeyAccess access, CancellationToken cancellationToken = default) =>
        ChangeAsync(new(AccessAction.GrantPermission, Role: role) { Keys = keys, Access = access }, cancellationToken);

    /// <summary>Takes back the permission on exactly this key or range.</summary>
    public Task RevokePermissionAsync(string role, KeyRange keys, CancellationToken cancellationToken = default) =>
        ChangeAsync(new(AccessAction.RevokePermission, Role: role) { Keys = keys }, cancellationToken);

    /// <summary>All users, in ascending order of name.</summary>
    public async Task<IReadOnlyList<StoreUser>> ListUsersAsync(CancellationToken cancellationToken = default) =>
        (await _calls.GetAccessAsync(AccessQuestion.ListUsers, "", cancellationToken).ConfigureAwait(false)).Users;

    /// <summary>All roles, in ascending order of name.</summary>
    public async Task<IReadOnlyList<StoreRole>> ListRolesAsync(CancellationToken cancellationToken = default) =>
        (await _calls.GetAccessAsync(AccessQuestion.ListRoles, "", cancellationToken).ConfigureAwait(false)).Roles;

    /// <summary>A user; null if there is none of that name. Every user may ask for itself.</summary>
    public async Task<StoreUser?> GetUserAsync(string name, CancellationToken cancellationToken = default)
    {
        AccessView view = await _calls.GetAccessAsync(AccessQuestion.GetUser, name, cancellationToken).ConfigureAwait(false);
        return view.Users.FirstOrDefault(user => user.Name == name);
    }

    /// <summary>A role; null if there is none of that name. Every user may ask for its own roles.</summary>
    public async Task<StoreRole?> GetRoleAsync(string name, CancellationToken cancellationToken = default)
    {
        AccessView view = await _calls.GetAccessAsync(AccessQuestion.GetRole, name, cancellationToken).ConfigureAwait(false);
        return view.Roles.FirstOrDefault(role => role.Name == name);
    }

    private static InvalidRequestException ErrorOf(AccessStatus status, AccessCommand command) => status switch
    {
        AccessStatus.UserExists => new($"There is a user \"{command.User}\" already.", ErrorCodes.UserExists),
        AccessStatus.UserNotFound => new($"There is no user \"{command.User}\". `dengine user list` shows the users.", ErrorCodes.UserNotFound),
        AccessStatus.RoleExists => new($"There is a role \"{command.Role}\" already.", ErrorCodes.RoleExists),
        AccessStatus.RoleNotFound => new($"There is no role \"{command.Role}\". `dengine role list` shows the roles.", ErrorCodes.RoleNotFound),
        AccessStatus.RoleNotGranted => new($"The user \"{command.User}\" does not have the role \"{command.Role}\".", ErrorCodes.RoleNotGranted),
        AccessStatus.PermissionNotGranted =>
            new($"The role \"{command.Role}\" has no permission on exactly that key or range. `dengine role get` shows its permissions.", ErrorCodes.PermissionNotGranted),
        AccessStatus.RootUserMissing => new("Authentication needs the user root. Say `dengine user add root` first.", ErrorCodes.RootUserMissing),
        AccessStatus.RootRoleMissing => new("Authentication needs the user root to have the role root. Say `dengine user grant-role root root` first.", ErrorCodes.RootRoleMissing),
        AccessStatus.RootRequired => new("The user root and its role root stay while authentication is on. Say `dengine auth disable` first.", ErrorCodes.RootRequired),
        AccessStatus.Full => new($"Users and roles may take {AccessFields.StateBytesMax >> 20} MiB together. Delete some, or grant ranges in place of keys.", ErrorCodes.TooLarge),
        _ => throw new InvariantViolationException($"{status} is no refusal"),
    };

    private async Task<PasswordHash?> HashAsync(string? password)
    {
        if (password is null) return null;
        byte[] bytes = Encoding.UTF8.GetBytes(password);
        if (bytes.Length is 0 or > PasswordHash.PasswordBytesMax)
            throw new InvalidRequestException($"A password has 1 to {PasswordHash.PasswordBytesMax} bytes. A user for a certificate needs none.");
        return await Task.Run(() => PasswordHash.Of(bytes, RandomNumberGenerator.GetBytes(PasswordHash.SaltBytes), Iterations)).ConfigureAwait(false);
    }

    private async Task ChangeAsync(AccessCommand command, CancellationToken cancellationToken)
    {
        if (command.Mistake is { } mistake) throw new InvalidRequestException(mistake);
        if (await _calls.ChangeAsync(command, cancellationToken).ConfigureAwait(false) is not AccessStatus.Ok and var status) throw ErrorOf(status, command);
    }
}
