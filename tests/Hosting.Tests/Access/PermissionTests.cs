using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Access;

/// <summary>How permissions add up, and how they are administered.</summary>
public sealed class PermissionTests
{
    [Fact]
    public async Task A_lock_needs_its_keys_and_a_user_sees_only_itself_and_its_roles()
    {
        await using EngineCluster cluster = await SecuredCluster.StartAsync(1);
        await using DEngineClient app = cluster.Connect("app");

        await (await app.LockAsync("own/lock")).DisposeAsync();
        Assert.NotNull(await app.Auth.GetUserAsync("app"));
        Assert.NotNull(await app.Auth.GetRoleAsync("narrow"));
        await Assert.ThrowsAsync<PermissionDeniedException>(async () => await app.LockAsync("other/lock"));
        await Assert.ThrowsAsync<PermissionDeniedException>(() => app.Auth.GetUserAsync("root"));
        await Assert.ThrowsAsync<PermissionDeniedException>(() => app.Auth.ListRolesAsync());
    }

    [Fact]
    public async Task Adjacent_permissions_cover_a_range_together_unless_there_is_a_gap()
    {
        await using EngineCluster cluster = await SecuredCluster.StartAsync(1);
        StoreAuth auth = cluster.Any.Client.Auth;
        await using DEngineClient app = cluster.Connect("app");
        await auth.AddRoleAsync("more");
        await auth.GrantRoleAsync("app", "more");
        await auth.GrantPermissionAsync("narrow", KeyRange.Between("a", "c"), KeyAccess.Read);
        await auth.GrantPermissionAsync("more", KeyRange.Between("c\0", "e"), KeyAccess.Read);
        await Assert.ThrowsAsync<PermissionDeniedException>(() => app.GetRangeAsync(KeyRange.Between("b", "d")).AsTask());

        await auth.GrantPermissionAsync("more", "c", KeyAccess.Read);
        await app.GetRangeAsync(KeyRange.Between("a", "e"));
        await Assert.ThrowsAsync<PermissionDeniedException>(() => app.GetAsync("e").AsTask());
        await Assert.ThrowsAsync<PermissionDeniedException>(() => app.GetRangeAsync(KeyRange.From("a")).AsTask());

        await auth.GrantPermissionAsync("more", KeyRange.From("d"), KeyAccess.Read);
        await app.GetRangeAsync(KeyRange.From("a"));
        await Assert.ThrowsAsync<PermissionDeniedException>(() => app.GetRangeAsync(KeyRange.All).AsTask());
    }

    [Fact]
    public async Task A_denied_lease_renewal_does_not_fail_the_renewals_of_other_leases()
    {
        await using EngineCluster cluster = await SecuredCluster.StartAsync(1);
        long own = await LeaseOfAsync(cluster.Any.Client, "own/a"), foreign = await LeaseOfAsync(cluster.Any.Client, "other/a");
        await using DEngineClient app = cluster.Connect("app");
        long[] ids = [.. Enumerable.Range(0, 20).Select(i => i % 2 == 0 ? own : foreign)];
        string[] outcomes = await Task.WhenAll(ids.Select(id => SecuredCluster.OutcomeOfAsync(() => app.RenewLeaseAsync(id).AsTask())));
        Assert.Equal(ids.Select(id => id == own ? "ok" : ErrorCodes.PermissionDenied), outcomes);
    }

    [Fact]
    public async Task User_and_role_administration_returns_a_specific_error_code_for_each_mistake()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        await using DEngineClient client = cluster.Connect("root");
        StoreAuth auth = client.Auth;
        auth.Iterations = 1;
        (string Code, Func<Task> Request)[] steps =
        [
            (ErrorCodes.RootUserMissing, () => auth.EnableAsync()),
            ("ok", () => auth.AddUserAsync("root", SecuredCluster.PasswordOf("root"))),
            (ErrorCodes.UserExists, () => auth.AddUserAsync("root", null)),
            (ErrorCodes.RootRoleMissing, () => auth.EnableAsync()),
            (ErrorCodes.UserNotFound, () => auth.GrantRoleAsync("other", "root")),
            (ErrorCodes.RoleNotFound, () => auth.GrantRoleAsync("root", "other")),
            ("ok", () => auth.GrantRoleAsync("root", "root")),
            ("ok", () => auth.EnableAsync()),
            (ErrorCodes.RootRequired, () => auth.DeleteUserAsync("root")),
            (ErrorCodes.RootRequired, () => auth.RevokeRoleAsync("root", "root")),
            ("ok", () => auth.AddRoleAsync("role")),
            (ErrorCodes.RoleExists, () => auth.AddRoleAsync("role")),
            (ErrorCodes.RoleNotGranted, () => auth.RevokeRoleAsync("root", "role")),
            ("ok", () => auth.GrantPermissionAsync("role", KeyRange.Prefix("a"), KeyAccess.Read)),
            ("ok", () => auth.GrantPermissionAsync("role", KeyRange.Prefix("a"), KeyAccess.Write)),
            (ErrorCodes.PermissionNotGranted, () => auth.RevokePermissionAsync("role", "a")),
            (ErrorCodes.InvalidRequest, () => auth.GrantPermissionAsync("role", KeyRange.Between("b", "a"), KeyAccess.Read)),
            (ErrorCodes.InvalidRequest, () => auth.GrantPermissionAsync("role", "a", KeyAccess.None)),
            (ErrorCodes.InvalidRequest, () => auth.AddUserAsync("", null)),
            (ErrorCodes.InvalidRequest, () => auth.AddUserAsync("two\nlines", null)),
            (ErrorCodes.InvalidRequest, () => auth.AddUserAsync("other", "")),
            ("ok", () => auth.GrantRoleAsync("root", "role")),
        ];
        foreach ((string code, Func<Task> request) in steps) Assert.Equal(code, await SecuredCluster.OutcomeOfAsync(request));

        Assert.Equal(KeyAccess.Write, Assert.Single((await auth.GetRoleAsync("role"))!.Permissions).Access);
        Assert.Equal(["role", "root"], (await auth.GetUserAsync("root"))!.Roles);
        await auth.DeleteRoleAsync("role");
        Assert.Equal(["root"], Assert.Single(await auth.ListUsersAsync()).Roles);
        Assert.Null(await auth.GetRoleAsync("role"));

        await using DEngineClient none = cluster.Connect(null);
        Assert.True((await none.Auth.GetStatusAsync()).IsEnabled);
        await Assert.ThrowsAsync<UnauthenticatedException>(() => none.PutAsync("a", "1").AsTask());
        await auth.DisableAsync();
        await none.PutAsync("a", "1");
    }

    private static async Task<long> LeaseOfAsync(IKeyValueClient client, params string[] keys)
    {
        LeaseInfo lease = await client.GrantLeaseAsync(TimeSpan.FromHours(1));
        await client.CommitAsync(Txn.Do(keys.Select(key => Txn.Put(key, "x", new() { Lease = lease.Id }))));
        return lease.Id;
    }
}
