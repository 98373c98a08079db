using DEngine.Etcd.Rpc;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Etcd.Support;
using Grpc.Net.Client;
using static DEngine.Server.Tests.Etcd.Services.GrpcNode;
using PermissionType = DEngine.Etcd.Rpc.Permission.Types.Type;

namespace DEngine.Server.Tests.Etcd.Admin;

/// <summary>What an import does with etcd's users and roles. By default, a node with etcd's API stands in for etcd.</summary>
public sealed class AuthImportTests : IDisposable
{
    private readonly ScratchDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Users_roles_and_permissions_are_imported_and_authentication_stays_enabled()
    {
        await using EmbeddedTestCluster etcd = await GatewayClient.StartClusterAsync(1);
        await AssertImportKeepsAuthenticationAsync(etcd.Endpoints[0]);
    }

    /// <summary>
    /// etcd 3.4 cannot be asked whether authentication is enabled. Its revision does not count changes to users, so here it has more users
    /// than revisions.
    /// </summary>
    [FactWith("etcd")]
    public async Task Users_roles_and_permissions_are_imported_from_a_real_etcd_and_authentication_stays_enabled()
    {
        using TestedCluster etcd = await TestedCluster.StartEtcdAsync(1);
        await AssertImportKeepsAuthenticationAsync(etcd.Addresses[0]);
    }

    [Fact]
    public async Task A_user_that_may_only_read_keys_can_import_and_authentication_stays_enabled()
    {
        await using EmbeddedTestCluster etcd = await GatewayClient.StartClusterAsync(1);
        await FillAsync(etcd.Endpoints[0], requiresAuthentication: true);

        Session import = await ImportAsync(etcd.Endpoints[0], "--user", "backup:backup-pw");

        Assert.Contains("import again as a user with the root role", import.Error, StringComparison.Ordinal);
        await using EmbeddedEngine engine = await RestoreAsync();
        Assert.Equal(["backup: readers, password", "root: root, no password"], await UsersOfAsync(engine));
        Assert.Equal((2, 0), (await GetAsync(engine), await GetAsync(engine, "--user", "backup:backup-pw")));
    }

    [Fact]
    public async Task Authentication_is_disabled_by_an_import_only_on_request()
    {
        await using EmbeddedTestCluster etcd = await GatewayClient.StartClusterAsync(1);
        await FillAsync(etcd.Endpoints[0], requiresAuthentication: true);

        _ = await ImportAsync(etcd.Endpoints[0], "--user", "root:root-pw", "--without-logins");

        await using EmbeddedEngine engine = await RestoreAsync();
        Assert.Empty(await UsersOfAsync(engine));
        Assert.Equal(0, await GetAsync(engine));
    }

    [Fact]
    public async Task An_etcd_with_users_and_authentication_disabled_is_imported_with_authentication_disabled()
    {
        await using EmbeddedTestCluster etcd = await GatewayClient.StartClusterAsync(1);
        await FillAsync(etcd.Endpoints[0], requiresAuthentication: false);

        Session import = await ImportAsync(etcd.Endpoints[0]);

        Assert.Contains("4 users have no password", import.Error, StringComparison.Ordinal);
        await using EmbeddedEngine engine = await RestoreAsync();
        Assert.Equal(4, (await UsersOfAsync(engine)).Length);
        Assert.Equal(0, await GetAsync(engine));
    }

    private static async Task FillAsync(string endpoint, bool requiresAuthentication)
    {
        using GrpcChannel channel = TestedCluster.OpenChannel(endpoint);
        Auth.AuthClient auth = new(channel);
        _ = await new KV.KVClient(channel).PutAsync(new() { Key = Utf8("jobs/1"), Value = Utf8("secret") });
        foreach (string role in (string[])["root", "readers", "jobs"]) _ = await auth.RoleAddAsync(new() { Name = role });
        await PermitAsync("readers", PermissionType.Read, "\0", "\0");
        await PermitAsync("jobs", PermissionType.Readwrite, "jobs/", "jobs0");
        await PermitAsync("jobs", PermissionType.Write, "log", "");
        foreach ((string user, string role) in new[] { ("root", "root"), ("backup", "readers"), ("worker", "jobs"), ("robot", "jobs") })
        {
            _ = await auth.UserAddAsync(
                new() { Name = user, Password = user == "robot" ? "" : $"{user}-pw", Options = new() { NoPassword = user == "robot" } });
            _ = await auth.UserGrantRoleAsync(new() { User = user, Role = role });
        }

        if (requiresAuthentication) _ = await auth.AuthEnableAsync(new());

        Task PermitAsync(string role, PermissionType type, string key, string end) =>
            auth.RoleGrantPermissionAsync(new() { Name = role, Perm = new() { PermType = type, Key = Utf8(key), RangeEnd = Utf8(end) } }).ResponseAsync;
    }

    private static async Task<string[]> UsersOfAsync(EmbeddedEngine engine) =>
        [.. (await engine.Client.Auth.ListUsersAsync())
            .Select(user => $"{user.Name}: {string.Join(' ', user.Roles)}, {(user.HasPassword ? "password" : "no password")}")];

    private static Task<Session> RunAsync(EmbeddedEngine engine, params string[] arguments) =>
        Session.Run([.. arguments, "--endpoints", engine.Options.Cluster.ListenAddress, "--timeout", "60"]);

    /// <returns>The exit code of a read.</returns>
    private static async Task<int> GetAsync(EmbeddedEngine engine, params string[] login) => (await RunAsync(engine, ["get", "jobs/1", .. login])).ExitCode;

    private async Task AssertImportKeepsAuthenticationAsync(string endpoint)
    {
        await FillAsync(endpoint, requiresAuthentication: true);

        Session import = await ImportAsync(endpoint, "--user", "root:root-pw");

        Assert.Contains("4 users and 3 roles. Authentication remains enabled", import.Out, StringComparison.Ordinal);
        Assert.Contains(
            "3 users have no password, because etcd does not export passwords: 'backup', 'robot', 'worker'", import.Error, StringComparison.Ordinal);
        await using EmbeddedEngine engine = await RestoreAsync();
        Assert.Equal(
            ["backup: readers, no password", "robot: jobs, no password", "root: root, password", "worker: jobs, no password"], await UsersOfAsync(engine));
        Assert.Equal((2, 2), (await GetAsync(engine), await GetAsync(engine, "--user", "worker:worker-pw")));
        Assert.Equal(0, await GetAsync(engine, "--user", "root:root-pw"));

        // With a new password, a user has exactly its old permissions.
        await engine.Client.Auth.ChangePasswordAsync("worker", "new");
        Assert.Equal(0, await GetAsync(engine, "--user", "worker:new"));
        foreach ((int exitCode, string command) in new[] { (0, "put jobs/2 v"), (0, "put log v"), (2, "get log"), (2, "put log2 v"), (2, "put jobs0 v") })
            Assert.Equal((exitCode, command), ((await RunAsync(engine, [.. command.Split(' '), "--user", "worker:new"])).ExitCode, command));

        // A watcher that has seen etcd's last change continues without a gap.
        long last = (await engine.Client.ScanAllAsync(KeyRange.Key("jobs/1")).SingleAsync()).Revision;
        Assert.Equal("jobs/2", (await engine.Client.WatchAsync(KeyRange.All, new() { FromRevision = last + 1 }).FirstAsync()).Events[0].Entry.KeyText);
    }

    private async Task<Session> ImportAsync(string endpoint, params string[] arguments)
    {
        Session import = await Session.Run(["import", "--from-etcd", endpoint, Path.Combine(_directory.Path, "etcd.snap"), .. arguments]);
        Assert.True(import.ExitCode == 0, import.Error);
        return import;
    }

    private async Task<EmbeddedEngine> RestoreAsync()
    {
        Session restore =
            await Session.Run("snapshot", "restore", Path.Combine(_directory.Path, "etcd.snap"), "--data-dir", Path.Combine(_directory.Path, "1"));
        Assert.True(restore.ExitCode == 0, restore.Error);
        return await EmbeddedEngine.StartInDirectoryAsync(_directory.Path, new EngineServices { RequestTimeout = Waiting.Limit }.WithHttpApi());
    }
}
