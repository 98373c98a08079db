using System.Security.Cryptography;
using System.Text;
using DEngine.Platform;
using DEngine.Protocol.Access;
using DEngine.Protocol.Primitives;
using DEngine.Store;
using DEngine.Threads;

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
    public Task<StoreAuthStatus> GetStatusAsync(CancellationToken cancellationToken = default) =>
        AskAsync(AccessQuestion.AuthStatus, "", static view => view.Status, cancellationToken).AsTask();

    /// <summary>Adds a user without a role.</summary>
    /// <param name="name">1 to 255 bytes.</param>
    /// <param name="password">Only its hash leaves this process. Null: only a certificate with the user's name logs it in.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    public Task AddUserAsync(string name, string? password, CancellationToken cancellationToken = default) =>
        SetPasswordAsync(new(AccessAction.AddUser, name), password, cancellationToken).AsTask();

    /// <summary>Sets a user's password, or with null removes it. The user's tokens and logins end.</summary>
    public Task ChangePasswordAsync(string name, string? password, CancellationToken cancellationToken = default) =>
        SetPasswordAsync(new(AccessAction.ChangePassword, name), password, cancellationToken).AsTask();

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

    /// <summary>Gives a role a permission on a service, which need not exist yet. It replaces one on the same service and message. It needs feature level 0.4.</summary>
    /// <param name="role">Who gets it.</param>
    /// <param name="service">The name under which the nodes register the service.</param>
    /// <param name="access">What the role may do.</param>
    /// <param name="message">The name of one command, query or event. Null: all of them.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    public Task GrantServicePermissionAsync(string role, string service, ServiceAccess access, string? message = null, CancellationToken cancellationToken = default) =>
        ChangeAsync(new(AccessAction.GrantServicePermission, Role: role) { Service = PermissionOf(service, access, message) }, cancellationToken);

    /// <summary>Takes back the permission on exactly this service and message. Without a message, the permissions on single messages stay.</summary>
    public Task RevokeServicePermissionAsync(string role, string service, string? message = null, CancellationToken cancellationToken = default) =>
        ChangeAsync(new(AccessAction.RevokeServicePermission, Role: role) { Service = PermissionOf(service, ServiceAccess.None, message) }, cancellationToken);

    /// <summary>All users, in ascending order of name.</summary>
    public Task<IReadOnlyList<StoreUser>> ListUsersAsync(CancellationToken cancellationToken = default) =>
        AskAsync(AccessQuestion.ListUsers, "", static view => view.Users, cancellationToken).AsTask();

    /// <summary>All roles, in ascending order of name.</summary>
    public Task<IReadOnlyList<StoreRole>> ListRolesAsync(CancellationToken cancellationToken = default) =>
        AskAsync(AccessQuestion.ListRolesWithServices, "", static view => view.Roles, cancellationToken).AsTask();

    /// <summary>A user; null if there is none of that name. Every user may ask for itself.</summary>
    public Task<StoreUser?> GetUserAsync(string name, CancellationToken cancellationToken = default) =>
        AskAsync(AccessQuestion.GetUser, name, view => view.Users.FirstOrDefault(user => user.Name == name), cancellationToken).AsTask();

    /// <summary>A role; null if there is none of that name. Every user may ask for its own roles.</summary>
    public Task<StoreRole?> GetRoleAsync(string name, CancellationToken cancellationToken = default) =>
        AskAsync(AccessQuestion.GetRoleWithServices, name, view => view.Roles.FirstOrDefault(role => role.Name == name), cancellationToken).AsTask();

    /// <summary>An empty message, as from a variable that is not set, would widen the permission to the whole service.</summary>
    private static ServicePermission PermissionOf(string service, ServiceAccess access, string? message) => message is ""
        ? throw new InvalidRequestException("The name of the message is empty. Leave it out to mean all messages of the service.")
        : new ServicePermission(service, access, message ?? "");

    private static InvalidRequestException ErrorOf(AccessStatus status, AccessCommand command) => status switch
    {
        AccessStatus.UserExists => new($"There is a user \"{command.User}\" already.", ErrorCodes.UserExists),
        AccessStatus.UserNotFound => new($"There is no user \"{command.User}\". `dengine user list` shows the users.", ErrorCodes.UserNotFound),
        AccessStatus.RoleExists => new($"There is a role \"{command.Role}\" already.", ErrorCodes.RoleExists),
        AccessStatus.RoleNotFound => new($"There is no role \"{command.Role}\". `dengine role list` shows the roles.", ErrorCodes.RoleNotFound),
        AccessStatus.RoleNotGranted => new($"The user \"{command.User}\" does not have the role \"{command.Role}\".", ErrorCodes.RoleNotGranted),
        AccessStatus.PermissionNotGranted =>
            new($"The role \"{command.Role}\" has no permission on exactly that {(command.NamesService ? "service and message" : "key or range")}. "
                + "`dengine role get` shows its permissions.", ErrorCodes.PermissionNotGranted),
        AccessStatus.RootUserMissing => new("Authentication needs the user root. Say `dengine user add root` first.", ErrorCodes.RootUserMissing),
        AccessStatus.RootRoleMissing => new("Authentication needs the user root to have the role root. Say `dengine user grant-role root root` first.", ErrorCodes.RootRoleMissing),
        AccessStatus.RootRequired => new("The user root and its role root stay while authentication is on. Say `dengine auth disable` first.", ErrorCodes.RootRequired),
        AccessStatus.Full => new($"Users and roles may take {AccessFields.StateBytesMax >> 20} MiB together. Delete some, or grant ranges in place of keys.", ErrorCodes.TooLarge),
        _ => throw new InvariantViolationException($"{status} is no refusal"),
    };

    private async Call<T> AskAsync<T>(AccessQuestion question, string name, Func<AccessView, T> resultOf, CancellationToken cancellationToken) =>
        resultOf(await _calls.GetAccessAsync(question, name, cancellationToken));

    private async Call<bool> SetPasswordAsync(AccessCommand command, string? password, CancellationToken cancellationToken)
    {
        if (password is null) return await SendAsync(command, cancellationToken);
        return await SendAsync(command with { Password = await Call.Of(OwnThread.RunAsync(() => Hash(password, Iterations))) }, cancellationToken);
    }

    /// <summary>Slow on purpose.</summary>
    /// <exception cref="InvalidRequestException">The password is empty, too long, or has been misread.</exception>
    internal static PasswordHash Hash(string password, int iterations)
    {
        if (OpenSsl.IsMissing) throw new InvalidRequestException($"Nothing was done: {OpenSsl.Needed("hashing a password")}.");
        if (PasswordText.IsMisread(password)) throw new InvalidRequestException($"The password {PasswordText.Misread}. Save the file or variable that it comes from as UTF-8.");
        return Encoding.UTF8.GetBytes(password) is { Length: > 0 and <= PasswordHash.PasswordBytesMax } bytes
            ? PasswordHash.Of(bytes, RandomNumberGenerator.GetBytes(PasswordHash.SaltBytes), iterations)
            : throw new InvalidRequestException($"A password has 1 to {PasswordHash.PasswordBytesMax} bytes. A user for a certificate needs none.");
    }

    private Task<bool> ChangeAsync(AccessCommand command, CancellationToken cancellationToken) => SendAsync(command, cancellationToken).AsTask();

    private async Call<bool> SendAsync(AccessCommand command, CancellationToken cancellationToken)
    {
        if (command.Mistake is { } mistake) throw new InvalidRequestException(mistake);
        return await _calls.ChangeAsync(command, cancellationToken) is not AccessStatus.Ok and var status ? throw ErrorOf(status, command) : true;
    }
}
