using DEngine.Etcd.Rpc;
using DEngine.Server.Http;
using Grpc.Core;

namespace DEngine.Etcd.Services;

/// <summary>Implements etcd's Auth service on top of <see cref="StoreAuth"/>.</summary>
internal sealed class AuthService(EtcdNode node) : Auth.AuthBase
{
    private const string RootRole = "root";

    public override async Task<AuthStatusResponse> AuthStatus(AuthStatusRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        StoreAuthStatus status = await call.Client.Auth.GetStatusAsync(context.CancellationToken).ConfigureAwait(false);
        return new AuthStatusResponse { Header = call.Header(), Enabled = status.IsEnabled, AuthRevision = (ulong)Math.Max(1, status.Revision) };
    }

    public override async Task<AuthenticateResponse> Authenticate(AuthenticateRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        try
        {
            string token = await Callers.LoginAsync(context.GetHttpContext(), call.Authentication,
                request.Name, request.Password, context.CancellationToken).ConfigureAwait(false);
            return new AuthenticateResponse { Header = call.Header(), Token = token };
        }
        catch (UnauthenticatedException)
        {
            throw EtcdErrors.Invalid("authentication failed, invalid user ID or password");
        }
    }

    public override async Task<AuthEnableResponse> AuthEnable(AuthEnableRequest request, ServerCallContext context) =>
        new() { Header = await ChangeAsync(context, (auth, token) => auth.EnableAsync(token)).ConfigureAwait(false) };

    public override async Task<AuthDisableResponse> AuthDisable(AuthDisableRequest request, ServerCallContext context) =>
        new() { Header = await ChangeAsync(context, (auth, token) => auth.DisableAsync(token)).ConfigureAwait(false) };

    public override async Task<AuthUserAddResponse> UserAdd(AuthUserAddRequest request, ServerCallContext context)
    {
        (string name, string? password) =
            (User(request.Name), request.Options is { NoPassword: true } ? null : PasswordOf(request.Password, request.HashedPassword));
        return new() { Header = await ChangeAsync(context, (auth, token) => auth.AddUserAsync(name, password, token)).ConfigureAwait(false) };
    }

    public override async Task<AuthUserChangePasswordResponse> UserChangePassword(AuthUserChangePasswordRequest request, ServerCallContext context)
    {
        (string name, string password) = (User(request.Name), PasswordOf(request.Password, request.HashedPassword));
        return new() { Header = await ChangeAsync(context, (auth, token) => auth.ChangePasswordAsync(name, password, token)).ConfigureAwait(false) };
    }

    public override async Task<AuthUserDeleteResponse> UserDelete(AuthUserDeleteRequest request, ServerCallContext context) =>
        new() { Header = await ChangeAsync(context, (auth, token) => auth.DeleteUserAsync(User(request.Name), token)).ConfigureAwait(false) };

    public override async Task<AuthUserGrantRoleResponse> UserGrantRole(AuthUserGrantRoleRequest request, ServerCallContext context) =>
        new()
        {
            Header = await ChangeAsync(context, (auth, token) => auth.GrantRoleAsync(User(request.User), Role(request.Role), token)).ConfigureAwait(false),
        };

    public override async Task<AuthUserRevokeRoleResponse> UserRevokeRole(AuthUserRevokeRoleRequest request, ServerCallContext context) =>
        new()
        {
            Header = await ChangeAsync(context, (auth, token) => auth.RevokeRoleAsync(User(request.Name), Role(request.Role), token)).ConfigureAwait(false),
        };

    public override async Task<AuthRoleAddResponse> RoleAdd(AuthRoleAddRequest request, ServerCallContext context) =>
        new() { Header = await ChangeAsync(context, (auth, token) => auth.AddRoleAsync(Role(request.Name), token)).ConfigureAwait(false) };

    public override async Task<AuthRoleDeleteResponse> RoleDelete(AuthRoleDeleteRequest request, ServerCallContext context) =>
        new() { Header = await ChangeAsync(context, (auth, token) => auth.DeleteRoleAsync(Role(request.Role), token)).ConfigureAwait(false) };

    public override async Task<AuthRoleGrantPermissionResponse> RoleGrantPermission(AuthRoleGrantPermissionRequest request, ServerCallContext context)
    {
        Permission given = request.Perm ?? throw EtcdErrors.Invalid("permission not given");
        (KeyRange keys, KeyAccess access) = Permissions.Read(given) ?? throw EtcdErrors.InvalidAuthManagement();
        return new()
        {
            Header = await ChangeAsync(context, (auth, token) => auth.GrantPermissionAsync(Role(request.Name), keys, access, token)).ConfigureAwait(false),
        };
    }

    public override async Task<AuthRoleRevokePermissionResponse> RoleRevokePermission(AuthRoleRevokePermissionRequest request, ServerCallContext context)
    {
        KeyRange keys = Permissions.KeysOf(request.Key, request.RangeEnd) ?? throw EtcdErrors.InvalidAuthManagement();
        return new()
        {
            Header = await ChangeAsync(context, (auth, token) => auth.RevokePermissionAsync(Role(request.Role), keys, token)).ConfigureAwait(false),
        };
    }

    public override async Task<AuthUserListResponse> UserList(AuthUserListRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        IReadOnlyList<StoreUser> users = await call.Client.Auth.ListUsersAsync(context.CancellationToken).ConfigureAwait(false);
        return new AuthUserListResponse { Header = call.Header(), Users = { users.Select(user => user.Name) } };
    }

    public override async Task<AuthRoleListResponse> RoleList(AuthRoleListRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        IReadOnlyList<StoreRole> roles = await call.Client.Auth.ListRolesAsync(context.CancellationToken).ConfigureAwait(false);
        return new AuthRoleListResponse { Header = call.Header(), Roles = { roles.Select(role => role.Name) } };
    }

    public override async Task<AuthUserGetResponse> UserGet(AuthUserGetRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        StoreUser user = await call.Client.Auth.GetUserAsync(request.Name, context.CancellationToken).ConfigureAwait(false) ?? throw EtcdErrors.UserNotFound();
        return new AuthUserGetResponse { Header = call.Header(), Roles = { user.Roles } };
    }

    public override async Task<AuthRoleGetResponse> RoleGet(AuthRoleGetRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        StoreRole role = await call.Client.Auth.GetRoleAsync(request.Role, context.CancellationToken).ConfigureAwait(false) ?? throw EtcdErrors.RoleNotFound();
        IEnumerable<Permission> permissions = role.Name == RootRole ? [Permissions.OfRoot] : role.Permissions.Select(Permissions.Describe);
        return new AuthRoleGetResponse { Header = call.Header(), Perm = { permissions } };
    }

    private static string User(string name) => name.Length > 0 ? name : throw EtcdErrors.Invalid("user name is empty");

    private static string Role(string name) => name.Length > 0 ? name : throw EtcdErrors.Invalid("role name is empty");

    private static string PasswordOf(string password, string hashed) => password.Length > 0 || hashed.Length == 0
        ? password
        : throw EtcdErrors.Own(StatusCode.InvalidArgument, "bcrypt password hashes are not supported; send the password itself");

    private async Task<ResponseHeader> ChangeAsync(ServerCallContext context, Func<StoreAuth, CancellationToken, Task> change)
    {
        EtcdCall call = node.Enter(context);
        try
        {
            await change(call.Client.Auth, context.CancellationToken).ConfigureAwait(false);
            return call.Header();
        }
        catch (InvalidRequestException rejection) when (rejection.Code == ErrorCodes.TooLarge)
        {
            // The size limit for users and roles has been reached. etcd's text would wrongly blame the size of the request.
            throw EtcdErrors.Own(StatusCode.InvalidArgument, rejection.Message);
        }
    }
}
