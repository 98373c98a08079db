using System.Security.Cryptography;
using System.Text;
using DEngine.Platform;
using DEngine.Protocol.Access;
using DEngine.Protocol.Primitives;
using DEngine.Store;
using DEngine.Threads;

namespace DEngine;

/// <summary>
/// Manages a cluster's users and roles, and enables or disables authentication. Get an instance from the client's <see cref="IKeyValueClient.Auth"/> property.
/// All methods are thread-safe.
/// </summary>
/// <remarks>
/// Changes require feature level 0.2 or later. While authentication is enabled, they also require the <c>root</c> role or the client of an embedded node. A
/// rejected change throws an <see cref="InvalidRequestException"/> whose code identifies the cause, such as <see cref="ErrorCodes.UserExists"/>.
/// </remarks>
/// <example>
/// <code>
/// using DEngine;
///
/// await using DEngineClient client = DEngineClient.Connect("127.0.0.1:9081");
/// (string rootPassword, string workerPassword) = (Console.ReadLine()!, Console.ReadLine()!);
///
/// StoreAuth auth = client.Auth;
/// await auth.AddUserAsync("root", rootPassword);
/// await auth.GrantRoleAsync("root", "root");
/// await auth.AddRoleAsync("jobs");
/// await auth.GrantPermissionAsync("jobs", KeyRange.Prefix("jobs/"), KeyAccess.ReadWrite);
/// await auth.GrantServicePermissionAsync("jobs", "queue", ServiceAccess.Commands, message: "Take");
/// await auth.AddUserAsync("worker", workerPassword);
/// await auth.GrantRoleAsync("worker", "jobs");
/// await auth.EnableAsync();
/// </code>
/// </example>
public sealed class StoreAuth
{
    private readonly StoreCalls _calls;

    internal StoreAuth(StoreCalls calls) => _calls = calls;

    /// <summary>The iteration count of the password hashes that this instance creates.</summary>
    internal int Iterations { get; set; } = PasswordHash.DefaultIterations;

    /// <summary>
    /// Enables authentication for every caller that connects over the network. The user <c>root</c> must exist and have the role <c>root</c>.
    /// </summary>
    public Task EnableAsync(CancellationToken cancellationToken = default) => ChangeAsync(new(AccessAction.Enable), cancellationToken);

    /// <summary>Disables authentication, which gives every caller full access. Users and roles are kept, and all tokens are revoked.</summary>
    public Task DisableAsync(CancellationToken cancellationToken = default) => ChangeAsync(new(AccessAction.Disable), cancellationToken);

    /// <summary>Gets whether authentication is enabled. This requires no permissions.</summary>
    public Task<StoreAuthStatus> GetStatusAsync(CancellationToken cancellationToken = default) =>
        AskAsync(AccessQueryKind.AuthStatus, "", static view => view.Status, cancellationToken).AsTask();

    /// <summary>Adds a user that has no roles.</summary>
    /// <param name="name">The user name, which must be 1 to 255 bytes long.</param>
    /// <param name="password">
    /// The password, of which only a hash leaves this process. If it is null, the user can authenticate only with a client certificate whose common name (CN)
    /// is the user name.
    /// </param>
    /// <param name="cancellationToken">A token that cancels the wait for the result.</param>
    public Task AddUserAsync(string name, string? password, CancellationToken cancellationToken = default) =>
        SetPasswordAsync(new(AccessAction.AddUser, name), password, cancellationToken).AsTask();

    /// <summary>Sets a user's password, or removes it if the password is null. The user's tokens are revoked, and its sessions end.</summary>
    public Task ChangePasswordAsync(string name, string? password, CancellationToken cancellationToken = default) =>
        SetPasswordAsync(new(AccessAction.ChangePassword, name), password, cancellationToken).AsTask();

    /// <summary>Deletes a user. The user's tokens are revoked, and its sessions and watches end.</summary>
    public Task DeleteUserAsync(string name, CancellationToken cancellationToken = default) =>
        ChangeAsync(new(AccessAction.DeleteUser, name), cancellationToken);

    /// <summary>Grants a role to a user. The role <c>root</c> does not need to be added first.</summary>
    public Task GrantRoleAsync(string user, string role, CancellationToken cancellationToken = default) =>
        ChangeAsync(new(AccessAction.GrantRole, user, role), cancellationToken);

    /// <summary>Revokes a role from a user.</summary>
    public Task RevokeRoleAsync(string user, string role, CancellationToken cancellationToken = default) =>
        ChangeAsync(new(AccessAction.RevokeRole, user, role), cancellationToken);

    /// <summary>Adds a role that has no permissions.</summary>
    public Task AddRoleAsync(string name, CancellationToken cancellationToken = default) =>
        ChangeAsync(new(AccessAction.AddRole, Role: name), cancellationToken);

    /// <summary>Deletes a role, and revokes it from all users.</summary>
    public Task DeleteRoleAsync(string name, CancellationToken cancellationToken = default) =>
        ChangeAsync(new(AccessAction.DeleteRole, Role: name), cancellationToken);

    /// <summary>Grants a role a permission on a key or range. It replaces the role's existing permission on the same key or range.</summary>
    public Task GrantPermissionAsync(string role, KeyRange keys, KeyAccess access, CancellationToken cancellationToken = default) =>
        ChangeAsync(new(AccessAction.GrantPermission, Role: role) { Keys = keys, Access = access }, cancellationToken);

    /// <summary>Revokes a role's permission on exactly the specified key or range.</summary>
    public Task RevokePermissionAsync(string role, KeyRange keys, CancellationToken cancellationToken = default) =>
        ChangeAsync(new(AccessAction.RevokePermission, Role: role) { Keys = keys }, cancellationToken);

    /// <summary>
    /// Grants a role a permission on a service, which does not need to exist yet. It replaces the role's existing permission on the same service and message (a
    /// command, query or event). The cluster's feature level (its data format version, which <c>dengine upgrade</c> raises) must be 0.4 or later.
    /// </summary>
    /// <param name="role">The name of the role.</param>
    /// <param name="service">The name under which the nodes register the service.</param>
    /// <param name="access">The operations that the role may perform.</param>
    /// <param name="message">The name of one command, query or event, or null for all of the service's messages.</param>
    /// <param name="cancellationToken">A token that cancels the wait for the result.</param>
    public Task GrantServicePermissionAsync(
        string role, string service, ServiceAccess access, string? message = null, CancellationToken cancellationToken = default) =>
        ChangeAsync(new(AccessAction.GrantServicePermission, Role: role) { Service = PermissionOf(service, access, message) }, cancellationToken);

    /// <summary>
    /// Revokes a role's permission on exactly the specified service and message (a command, query or event). If the message is null, only the permission on the
    /// whole service is revoked, and permissions on individual messages are kept.
    /// </summary>
    public Task RevokeServicePermissionAsync(string role, string service, string? message = null, CancellationToken cancellationToken = default) =>
        ChangeAsync(new(AccessAction.RevokeServicePermission, Role: role) { Service = PermissionOf(service, ServiceAccess.None, message) }, cancellationToken);

    /// <summary>Lists all users, in ascending order of name.</summary>
    public Task<IReadOnlyList<StoreUser>> ListUsersAsync(CancellationToken cancellationToken = default) =>
        AskAsync(AccessQueryKind.ListUsers, "", static view => view.Users, cancellationToken).AsTask();

    /// <summary>Lists all roles, in ascending order of name.</summary>
    public Task<IReadOnlyList<StoreRole>> ListRolesAsync(CancellationToken cancellationToken = default) =>
        AskAsync(AccessQueryKind.ListRoles, "", static view => view.Roles, cancellationToken).AsTask();

    /// <summary>Gets a user by name, or returns null if the user does not exist. Every user may get its own record.</summary>
    public Task<StoreUser?> GetUserAsync(string name, CancellationToken cancellationToken = default) =>
        AskAsync(AccessQueryKind.GetUser, name, view => view.Users.FirstOrDefault(user => user.Name == name), cancellationToken).AsTask();

    /// <summary>Gets a role by name, or returns null if the role does not exist. Every user may get its own roles.</summary>
    public Task<StoreRole?> GetRoleAsync(string name, CancellationToken cancellationToken = default) =>
        AskAsync(AccessQueryKind.GetRole, name, view => view.Roles.FirstOrDefault(role => role.Name == name), cancellationToken).AsTask();

    /// <summary>
    /// Creates a service permission. It rejects an empty message name, such as one from an unset variable, which would widen the permission to the whole
    /// service.
    /// </summary>
    private static ServicePermission PermissionOf(string service, ServiceAccess access, string? message) => message is ""
        ? throw new InvalidRequestException(
            "The message name in the service permission is empty. Name one of the service's commands, queries or events, or omit the name to cover them all.")
        : new ServicePermission(service, access, message ?? "");

    private static InvalidRequestException ErrorOf(AccessStatus status, AccessCommand command) => status switch
    {
        AccessStatus.UserExists => new($"The user \"{command.User}\" already exists.", ErrorCodes.UserExists),
        AccessStatus.UserNotFound => new($"The user \"{command.User}\" does not exist. `dengine user list` shows the users.", ErrorCodes.UserNotFound),
        AccessStatus.RoleExists => new($"The role \"{command.Role}\" already exists.", ErrorCodes.RoleExists),
        AccessStatus.RoleNotFound => new($"The role \"{command.Role}\" does not exist. `dengine role list` shows the roles.", ErrorCodes.RoleNotFound),
        AccessStatus.RoleNotGranted => new($"The user \"{command.User}\" does not have the role \"{command.Role}\".", ErrorCodes.RoleNotGranted),
        AccessStatus.PermissionNotGranted =>
            new($"The role \"{command.Role}\" has no permission on exactly that {(command.NamesService ? "service and message" : "key or range")}. "
                + "`dengine role get` shows its permissions.", ErrorCodes.PermissionNotGranted),
        AccessStatus.RootUserMissing =>
            new("Authentication cannot be enabled, because the root user does not exist. Run `dengine user add root` first.", ErrorCodes.RootUserMissing),
        AccessStatus.RootRoleMissing =>
            new("Authentication cannot be enabled, because the root user does not have the root role. Run `dengine user grant-role root root` first.",
                ErrorCodes.RootRoleMissing),
        AccessStatus.RootRequired =>
            new("The root user and its root role cannot be removed while authentication is enabled. Run `dengine auth disable` first.",
                ErrorCodes.RootRequired),
        AccessStatus.Full =>
            new($"Users and roles would exceed their total size limit of {AccessFields.StateBytesMax >> 20} MiB. "
                + "Delete some, or grant permissions on ranges instead of individual keys.", ErrorCodes.TooLarge),
        _ => throw new InvariantViolationException($"{status} is not a rejection"),
    };

    private async Call<T> AskAsync<T>(AccessQueryKind question, string name, Func<AccessView, T> resultOf, CancellationToken cancellationToken) =>
        resultOf(await _calls.GetAccessAsync(question, name, cancellationToken));

    private async Call<bool> SetPasswordAsync(AccessCommand command, string? password, CancellationToken cancellationToken)
    {
        if (password is null) return await SendAsync(command, cancellationToken);
        return await SendAsync(command with { Password = await Call.Of(DedicatedThread.RunAsync(() => Hash(password, Iterations))) }, cancellationToken);
    }

    /// <summary>Hashes a password. This is deliberately slow.</summary>
    /// <exception cref="InvalidRequestException">The password is empty or too long, or was decoded incorrectly.</exception>
    internal static PasswordHash Hash(string password, int iterations)
    {
        if (OpenSsl.IsMissing) throw new InvalidRequestException($"Nothing was done: {OpenSsl.Needed("hashing a password")}.");
        if (PasswordText.IsMisread(password))
            throw new InvalidRequestException($"The password {PasswordText.Misread}. Save the file or variable that it comes from as UTF-8.");
        return Encoding.UTF8.GetBytes(password) is { Length: > 0 and <= PasswordHash.PasswordBytesMax } bytes
            ? PasswordHash.Of(bytes, RandomNumberGenerator.GetBytes(PasswordHash.SaltBytes), iterations)
            : throw new InvalidRequestException(
                $"A password must be 1 to {PasswordHash.PasswordBytesMax} bytes long. A user that authenticates with a certificate needs no password.");
    }

    private Task<bool> ChangeAsync(AccessCommand command, CancellationToken cancellationToken) => SendAsync(command, cancellationToken).AsTask();

    private async Call<bool> SendAsync(AccessCommand command, CancellationToken cancellationToken)
    {
        if (command.ValidationError is { } error) throw new InvalidRequestException(error);
        return await _calls.ChangeAsync(command, cancellationToken) is not AccessStatus.Ok and var status ? throw ErrorOf(status, command) : true;
    }
}
