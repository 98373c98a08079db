using DEngine.Hosting.Tests.Engine;
using DEngine.Hosting.Tests.Store;

namespace DEngine.Hosting.Tests.Access;

/// <summary>What is not granted is refused, over the native protocol and by the client that HTTP and gRPC use.</summary>
public sealed class PermissionTests
{
    private static readonly PutOptions Previous = new() { WithPrevious = true };

    [Fact]
    public async Task Each_request_needs_its_permission()
    {
        await using EngineCluster cluster = await SecuredCluster.StartAsync(1);
        EmbeddedEngine engine = cluster.Any;
        await using DEngineClient root = cluster.Connect("root"), app = cluster.Connect("app"), none = cluster.Connect(null), wrong = cluster.Connect("app", password: "guess");
        (string Who, IKeyValueClient Client)[] callers =
        [
            ("none", none), ("wrong", wrong), ("none", engine.ClientWith(null)), ("wrong", engine.ClientWith("made up")),
            ("app", app), ("app", engine.ClientWith(await engine.TokenOfAsync("app", origin: "elsewhere"))),
            ("root", root), ("root", engine.ClientWith($"Bearer {await engine.TokenOfAsync("root")}")), ("root", engine.Client),
        ];
        List<string> mistakes = [];
        foreach ((string who, IKeyValueClient client) in callers)
        {
            long own = await LeaseOfAsync(engine.Client, "own/held"), foreign = await LeaseOfAsync(engine.Client, "own/a", "other/held", "write/z");
            foreach ((string name, bool isGranted, Func<Task> request) in Requests(client, own, foreign))
            {
                string expected = who is "none" or "wrong" ? ErrorCodes.Unauthenticated : who == "root" || isGranted ? "ok" : ErrorCodes.PermissionDenied;
                long before = (await engine.Client.GetRangeAsync("any")).StoreRevision;
                string outcome = await SecuredCluster.OutcomeOfAsync(request);
                bool hasChanged = (await engine.Client.GetRangeAsync("any")).StoreRevision != before;
                if (outcome != expected || (outcome != "ok" && hasChanged)) mistakes.Add($"{name} as {who} by {client.GetType().Name}: {outcome}, changed: {hasChanged}");
            }
        }

        Assert.Empty(mistakes);
        Assert.Empty(cluster.Fatal);
    }

    [Fact]
    public async Task Permissions_that_touch_cover_a_range_together_and_a_gap_does_not()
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
    public async Task A_lease_that_may_not_be_renewed_does_not_end_the_others()
    {
        await using EngineCluster cluster = await SecuredCluster.StartAsync(1);
        long own = await LeaseOfAsync(cluster.Any.Client, "own/a"), foreign = await LeaseOfAsync(cluster.Any.Client, "other/a");
        await using DEngineClient app = cluster.Connect("app");
        long[] ids = [.. Enumerable.Range(0, 20).Select(i => i % 2 == 0 ? own : foreign)];
        string[] outcomes = await Task.WhenAll(ids.Select(id => SecuredCluster.OutcomeOfAsync(() => app.RenewLeaseAsync(id).AsTask())));
        Assert.Equal(ids.Select(id => id == own ? "ok" : ErrorCodes.PermissionDenied), outcomes);
    }

    [Fact]
    public async Task Administration_names_what_is_wrong()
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

    private static (string Name, bool IsGranted, Func<Task> Request)[] Requests(IKeyValueClient client, long own, long foreign)
    {
        Func<Task> Commit(Txn transaction) => () => client.CommitAsync(transaction).AsTask();
        Func<Task> Do(TxnOperation operation) => Commit(Txn.Do(operation));
        Func<Task> Watch(KeyRange keys) => async () => await (await Watcher.BeginAsync(client, keys)).DisposeAsync();
        Func<Task> Lock(string name) => async () => await (await client.LockAsync(name)).DisposeAsync();
        TxnOperation allowed = Txn.Put("own/k", "v");
        return
        [
            ("get", true, () => client.GetAsync("read/k").AsTask()),
            ("get of a key to write", false, () => client.GetAsync("write/k").AsTask()),
            ("eventual get", false, () => client.GetAsync("other/k", Protocol.Messages.ReadConsistency.Eventual).AsTask()),
            ("scan", true, () => client.ScanAsync("read/").AsTask()),
            ("wider scan", false, () => client.ScanAsync("read").AsTask()),
            ("scan of all", false, () => client.ScanAsync("").AsTask()),
            ("range", true, () => client.GetRangeAsync(KeyRange.Prefix("own/")).AsTask()),
            ("count without an end", false, () => client.GetRangeAsync(KeyRange.From("own/"), new() { CountOnly = true }).AsTask()),
            ("put", true, () => client.PutAsync("write/k", "v").AsTask()),
            ("put of a key to read", false, () => client.PutAsync("read/k", "v").AsTask()),
            ("delete", true, () => client.DeleteAsync("write/k").AsTask()),
            ("delete of a key to read", false, () => client.DeleteAsync("read/k").AsTask()),
            ("swap", true, () => client.PutIfAbsentAsync("own/k", "v").AsTask()),
            ("swap without reading", false, () => client.PutIfAbsentAsync("write/k", "v").AsTask()),
            ("previous value", true, Do(Txn.Put("own/k", "v", Previous))),
            ("previous value without reading", false, Do(Txn.Put("write/k", "v", Previous))),
            ("deleted values without reading", false, Do(Txn.Delete("write/k", withPrevious: true))),
            ("wider deletion", false, Do(Txn.Delete(KeyRange.Between("write/y", "write0a")))),
            ("transaction", true, Commit(Txn.If(Txn.Absent("read/none")).Then(allowed).Else(Txn.Get("read/k")))),
            ("condition", false, Commit(Txn.If(Txn.Absent("other/none")).Then(allowed))),
            ("condition that only reads", false, Commit(Txn.If(Txn.Absent("other/none")))),
            ("branch not taken", false, Commit(Txn.Do(allowed).Else(Txn.Get("other/k")))),
            ("nested branch", false, Do(Txn.Do(allowed).Else(Txn.Do(Txn.Put("other/k", "v"))))),
            ("nested condition", false, Do(Txn.If(Txn.Absent("other/none")).Then(allowed))),
            ("watch", true, Watch(KeyRange.Prefix("read/"))),
            ("watch without an end", false, Watch(KeyRange.From("read/"))),
            ("watch of a key to write", false, Watch("write/k")),
            ("lock", true, Lock("own/lock")),
            ("other lock", false, Lock("other/lock")),
            ("grant", true, () => client.GrantLeaseAsync(TimeSpan.FromHours(1)).AsTask()),
            ("attach", true, Do(Txn.Put("own/k", "v", new() { Lease = own }))),
            ("attach to another's", false, Do(Txn.Put("own/k", "v", new() { Lease = foreign }))),
            ("renew", true, () => client.RenewLeaseAsync(own).AsTask()),
            ("renew another's", false, () => client.RenewLeaseAsync(foreign).AsTask()),
            ("keys of a lease", true, () => client.GetLeaseAsync(own, withKeys: true).AsTask()),
            ("keys of another's", false, () => client.GetLeaseAsync(foreign, withKeys: true).AsTask()),
            ("leases", false, () => client.ListLeasesAsync().ToListAsync().AsTask()),
            ("revoke", true, () => client.RevokeLeaseAsync(own).AsTask()),
            ("revoke another's", false, () => client.RevokeLeaseAsync(foreign).AsTask()),
            ("compact", false, async () => await client.CompactAsync((await client.GetRangeAsync("own/k")).StoreRevision)),
            ("own user", true, () => client.Auth.GetUserAsync("app")),
            ("own role", true, () => client.Auth.GetRoleAsync("narrow")),
            ("other user", false, () => client.Auth.GetUserAsync("root")),
            ("users", false, () => client.Auth.ListUsersAsync()),
            ("roles", false, () => client.Auth.ListRolesAsync()),
            ("grant a role", false, () => client.Auth.GrantRoleAsync("app", "narrow")),
            ("enable", false, () => client.Auth.EnableAsync()),
        ];
    }
}
