using DEngine.Directories;
using DEngine.Etcd.Rpc;
using DEngine.Etcd.Services;
using DEngine.Server.CommandLine.Access;
using DEngine.Server.CommandLine.Shared;
using Grpc.Core;

namespace DEngine.Server.CommandLine.Import;

/// <summary>
/// Copies etcd's users, roles and permissions, and whether authentication is enabled. etcd does not export passwords, so only the importing user keeps a
/// password. Anything that cannot be copied makes access more restrictive than it was in etcd, never less.
/// </summary>
/// <param name="source">The connection to etcd, already authenticated if <paramref name="credentials"/> is not null.</param>
/// <param name="credentials">The importing user's credentials, or null if no password was given.</param>
internal sealed class AuthImport(EtcdSource source, UserCredentials? credentials)
{
    private const int NamesShownMax = 10;

    private readonly ImportedAccess _access = new();

    /// <summary>The warnings that tell the operator what to do. They refer to the backup file, so they are shown only after it has been written.</summary>
    public List<string> Warnings { get; } = [];

    /// <exception cref="InvalidDataException">The store cannot hold etcd's users and roles.</exception>
    public async Task<ImportedAccess> RunAsync(CancellationToken cancellationToken)
    {
        bool isRequired = credentials is not null || await source.IsAuthEnabledAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            foreach (string role in await source.ListRolesAsync(cancellationToken).ConfigureAwait(false))
                await CopyRoleAsync(role, cancellationToken).ConfigureAwait(false);
            foreach (string user in await source.ListUsersAsync(cancellationToken).ConfigureAwait(false))
                await CopyUserAsync(user, cancellationToken).ConfigureAwait(false);
        }
        catch (RpcException denied) when (denied.StatusCode == StatusCode.PermissionDenied)
        {
            isRequired = true;
            await CopyOwnUserAsync(cancellationToken).ConfigureAwait(false);
            Warnings.Add("this user may not list etcd's other users and roles, so they were not imported. "
                + "To include them, import again as a user with the root role");
        }
        catch (RpcException absent) when (absent.StatusCode == StatusCode.Unimplemented)
        {
            // The source implements etcd's key-value API, but not its users and roles.
        }

        if (isRequired) _access.RequireAuthentication();
        WarnOfPasswords(_access.Users, isRequired);
        return _access;
    }

    /// <summary>Copies only the importing user and its roles, which etcd lets every user read.</summary>
    private async Task CopyOwnUserAsync(CancellationToken cancellationToken)
    {
        if (credentials is null) return;
        foreach (string role in await source.ReadRolesOfAsync(credentials.User, cancellationToken).ConfigureAwait(false))
            await CopyRoleAsync(role, cancellationToken).ConfigureAwait(false);
        await CopyUserAsync(credentials.User, cancellationToken).ConfigureAwait(false);
    }

    private async Task CopyRoleAsync(string name, CancellationToken cancellationToken)
    {
        if (!IsUsable("role", name)) return;
        IEnumerable<Permission> given = name == ImportedAccess.Root ? [] : await source.ReadPermissionsAsync(name, cancellationToken).ConfigureAwait(false);

        // etcd may hold two permissions for one range, and allows what either allows. They are merged, because here a second grant would replace the first.
        _access.AddRole(new StoreRole(name, [.. given.GroupBy(permission => (permission.Key, permission.RangeEnd), Permissions.Read)
            .Select(rangePermissions => rangePermissions.OfType<KeyPermission>().ToArray()).Where(rangePermissions => rangePermissions.Length > 0)
            .Select(rangePermissions => rangePermissions.Aggregate((sum, next) => sum with { Access = sum.Access | next.Access }))]));
    }

    private async Task CopyUserAsync(string name, CancellationToken cancellationToken)
    {
        if (IsUsable("user", name))
            _access.AddUser(name, name == credentials?.User ? credentials.Password : null,
                await source.ReadRolesOfAsync(name, cancellationToken).ConfigureAwait(false));
    }

    private bool IsUsable(string what, string name)
    {
        if (ImportedAccess.ValidateName(what, name) is not { } error) return true;
        Warnings.Add($"the {what} {ScreenText.Quote(name)} was not imported. {error}");
        return false;
    }

    private void WarnOfPasswords(IReadOnlyList<StoreUser> users, bool isRequired)
    {
        string[] names = [.. users.Where(user => !user.HasPassword).Select(user => ScreenText.Quote(user.Name))];
        if (names.Length == 0) return;
        Warnings.Add(
            $"{(names.Length == 1 ? "1 user has" : $"{names.Length} users have")} no password, because etcd does not export passwords: "
            + $"{string.Join(", ", names.Take(NamesShownMax))}"
            + $"{(names.Length > NamesShownMax ? " and others" : "")}. Certificate authentication works as before. "
            + "Set passwords in the new cluster with 'dengine user passwd NAME'"
            + (isRequired ? "" : " before you run 'dengine auth enable'"));
        Warnings.Add("in a DEngine cluster, a certificate with both serverAuth and clientAuth identifies a member, and has full access. "
            + "If etcd's users have such certificates, use a new certificate authority (CA)");
        if (isRequired && !users.Any(user => user.HasPassword && user.Roles.Contains(ImportedAccess.Root)))
        {
            Warnings.Add("no user with the root role has a password, so an administrator can authenticate only with a certificate. "
                + "If you do not have one, import again with --user root");
        }
    }
}
