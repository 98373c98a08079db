using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using DEngine.Protocol.Messages;
using DEngine.Server.Tests.Access;
using DEngine.Server.Tests.Processes;
using static DEngine.Server.Tests.FrontEnds.Cases;
using static DEngine.Txn;

namespace DEngine.Server.Tests.FrontEnds;

/// <summary>Authentication, permissions and the audit log. The embedded client belongs to the application, and needs no credentials.</summary>
public sealed class AccessCases(AccessCases.SecuredNodes cluster) : IClassFixture<AccessCases.SecuredNodes>
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
    private static readonly PutOptions Previous = new() { WithPrevious = true };

    private static readonly KeyPermission[] Narrow =
        [new(KeyRange.Prefix("own/"), KeyAccess.ReadWrite), new(KeyRange.Prefix("read/"), KeyAccess.Read), new(KeyRange.Prefix("write/"), KeyAccess.Write)];

    private readonly string _user = Fresh();

    private StoreAuth Auth => cluster.Auth;

    [Theory]
    [EachFrontEnd]
    public async Task Each_request_needs_its_permission_and_a_rejected_one_changes_nothing(FrontEnd frontEnd)
    {
        await SecuredNode.AddUserAsync(Auth, _user, Narrow);
        List<string> mistakes = [];
        foreach ((string? user, EmbeddedEngine node) in ((string?, EmbeddedEngine)[])
        [
            (null, cluster.Follower), (_user, cluster.Follower), (_user, cluster.Leader), ("root", cluster.Follower),
        ])
        {
            long own = await LeaseOfAsync("own/held"), foreign = await LeaseOfAsync("own/a", "other/held", "write/z");
            foreach ((string name, bool isGranted, Func<Task> request) in Requests(
                cluster.Connect(frontEnd, node, user), own, foreign, await StoreRevisionAsync()))
            {
                string expected = frontEnd == FrontEnd.Embedded || user == "root" ? Ok
                    : user is null ? ErrorCodes.Unauthenticated : isGranted ? Ok : ErrorCodes.PermissionDenied;
                long before = await StoreRevisionAsync();
                string outcome = await request().OutcomeAsync();
                if (outcome != expected) mistakes.Add($"{name} as {user ?? "no user"}: expected {expected}, found {outcome}");
                if (outcome != Ok && await StoreRevisionAsync() != before) mistakes.Add($"{name} as {user ?? "no user"} has changed something");
            }
        }

        Assert.True(mistakes.Count == 0, string.Join('\n', mistakes));
    }

    [Theory]
    [EachFrontEnd(Except = [FrontEnd.Embedded])]
    public async Task A_new_user_and_a_new_permission_take_effect_immediately_at_a_follower(FrontEnd frontEnd)
    {
        for (int round = 0; round < 10; round++)
        {
            (string user, string key) = (Fresh(), Fresh());
            await SecuredNode.AddUserAsync(Auth, user, Narrow);
            IKeyValueClient store = cluster.Connect(frontEnd, user: user);
            await store.PutAsync("own/k", "v");

            await Auth.GrantPermissionAsync(user, KeyRange.Prefix(key), KeyAccess.ReadWrite);

            await Task.WhenAll([
                store.PutAsync(key, "v").AsTask(), Watching.TryAsync(store, key),
                .. store.ReadsOf(key, round % 2 == 0 ? null : ReadConsistency.Eventual).Select(read => read.ReadAsync())]);
        }
    }

    [Theory]
    [EachFrontEnd(Except = [FrontEnd.Embedded])]
    public async Task A_revoked_permission_immediately_ends_writes_reads_and_watches_at_every_node(FrontEnd frontEnd)
    {
        await SecuredNode.AddUserAsync(Auth, _user, Narrow);
        foreach (IKeyValueClient store in cluster.Nodes.Running.Select(node => cluster.Connect(frontEnd, node, _user)))
        {
            await Auth.GrantRoleAsync(_user, _user);
            await AssertEndsAsync(store, ErrorCodes.PermissionDenied, () => Auth.RevokeRoleAsync(_user, _user));
        }
    }

    [Theory]
    [EachFrontEnd(Except = [FrontEnd.Embedded])]
    public async Task Changing_the_password_or_deleting_the_user_ends_an_authenticated_clients_access(FrontEnd frontEnd)
    {
        await SecuredNode.AddUserAsync(Auth, _user, Narrow);

        await AssertEndsAsync(cluster.Connect(frontEnd, user: _user), ErrorCodes.Unauthenticated, () => Auth.ChangePasswordAsync(_user, "another"));
        await AssertEndsAsync(cluster.Connect(frontEnd, cluster.Leader, _user, "another"),
            ErrorCodes.Unauthenticated, () => Auth.DeleteUserAsync(_user), closes: true);
    }

    [Theory]
    [EachFrontEnd(Except = [FrontEnd.Embedded])]
    public async Task The_audit_log_records_authentication_and_rejections_with_user_and_address_and_no_secret(FrontEnd frontEnd)
    {
        await SecuredNode.AddUserAsync(Auth, _user, Narrow);
        EmbeddedEngine node = cluster.Follower;
        IKeyValueClient store = cluster.Connect(frontEnd, node, _user);
        long foreign = await LeaseOfAsync("other/held");
        (string Line, Func<Task> Request)[] steps =
        [
            ("login unauthenticated", () => cluster.Connect(frontEnd, node, _user, "secret guess").GetAsync("own/k").AsTask()),
            ("login ok", () => store.GetAsync("own/k").AsTask()),
            ("refusal put permission_denied", () => store.PutAsync("other/k", "secret value").AsTask()),
            ("refusal (get|range) permission_denied", () => store.GetAsync("other/k").AsTask()),
            ("refusal txn permission_denied", () => store.CommitAsync(Do(Put("other/k", "secret value"))).AsTask()),
            ("refusal watch permission_denied", () => Watching.TryAsync(store, "other/k")),
            ("refusal (lease|write) permission_denied", () => store.RevokeLeaseAsync(foreign).AsTask()),
            ("refusal (compact|/etcdserverpb.KV/Compact) permission_denied", () => store.CompactAsync(1).AsTask()),
        ];

        foreach ((string line, Func<Task> request) in steps)
        {
            // Rejections above a rate limit are only counted, and the previous case may have used up the limit.
            if (line.StartsWith("login", StringComparison.Ordinal)) Assert.Equal(line, $"login {await request().OutcomeAsync()}");
            await RealCluster.UntilAsync(async () =>
            {
                if (line.StartsWith("refusal", StringComparison.Ordinal)) Assert.Equal(ErrorCodes.PermissionDenied, await request().OutcomeAsync());
                return cluster.AuditOf(node).Any(reported => (string?)reported["user"] == _user && (string?)reported["from"] == "127.0.0.1"
                    && Regex.IsMatch(
                        string.Join(' ', ((string[])["event", "operation", "outcome"]).Select(name => reported[name]).OfType<JsonNode>()), $"^{line}$"));
            });
        }

        Assert.DoesNotContain(cluster.AuditOf(node), reported => reported.ToJsonString().Contains("secret", StringComparison.Ordinal));
    }

    private static (string Name, bool IsGranted, Func<Task> Request)[] Requests(IKeyValueClient store, long own, long foreign, long revision)
    {
        Func<Task> Commit(Txn transaction) => () => store.CommitAsync(transaction).AsTask();
        TxnOperation allowed = Put("own/k", "v");
        return
        [
            ("get", true, () => store.GetAsync("read/k").AsTask()),
            ("get of a key to write", false, () => store.GetAsync("write/k").AsTask()),
            ("eventual get", false, () => store.GetAsync("other/k", ReadConsistency.Eventual).AsTask()),
            ("scan", true, () => store.ScanAsync("read/").AsTask()),
            ("wider scan", false, () => store.ScanAsync("read").AsTask()),
            ("eventual scan of all", false, () => store.ScanAsync("", consistency: ReadConsistency.Eventual).AsTask()),
            ("range", true, () => store.GetRangeAsync(KeyRange.Prefix("own/")).AsTask()),
            ("count without an end", false, () => store.GetRangeAsync(KeyRange.From("own/"), new() { CountOnly = true }).AsTask()),
            ("put", true, () => store.PutAsync("write/k", "v").AsTask()),
            ("put of a key to read", false, () => store.PutAsync("read/k", "v").AsTask()),
            ("delete", true, () => store.DeleteAsync("write/k").AsTask()),
            ("delete of a key to read", false, () => store.DeleteAsync("read/k").AsTask()),
            ("swap", true, () => store.PutIfAbsentAsync("own/k", "v").AsTask()),
            ("swap without reading", false, () => store.PutIfAbsentAsync("write/k", "v").AsTask()),
            ("previous value", true, Commit(Do(Put("own/k", "v", Previous)))),
            ("previous value without reading", false, Commit(Do(Put("write/k", "v", Previous)))),
            ("deleted values without reading", false, Commit(Do(Delete("write/k", withPrevious: true)))),
            ("wider deletion", false, Commit(Do(Delete(KeyRange.Between("write/y", "write0a"))))),
            ("transaction", true, Commit(If(Absent("read/none")).Then(allowed).Else(Get("read/k")))),
            ("condition", false, Commit(If(Absent("other/none")).Then(allowed))),
            ("condition that only reads", false, Commit(If(Absent("other/none")))),
            ("branch not taken", false, Commit(Do(allowed).Else(Get("other/k")))),
            ("nested branch", false, Commit(Do(Do(allowed).Else(Do(Put("other/k", "v")))))),
            ("nested branch that only reads", false, Commit(Do(Do().Else(Get("other/k"))))),
            ("nested condition", false, Commit(Do(If(Absent("other/none")).Then(allowed)))),
            ("watch", true, () => Watching.TryAsync(store, KeyRange.Prefix("read/"))),
            ("watch without an end", false, () => Watching.TryAsync(store, KeyRange.From("read/"))),
            ("watch of a key to write", false, () => Watching.TryAsync(store, "write/k")),
            ("grant", true, () => store.GrantLeaseAsync(Hour).AsTask()),
            ("attach", true, Commit(Do(Put("own/k", "v", new() { Lease = own })))),
            ("attach to another's", false, Commit(Do(Put("own/k", "v", new() { Lease = foreign })))),
            ("renew", true, () => store.RenewLeaseAsync(own).AsTask()),
            ("renew another's", false, () => store.RenewLeaseAsync(foreign).AsTask()),
            ("keys of a lease", true, () => store.GetLeaseAsync(own, withKeys: true).AsTask()),
            ("keys of another's", false, () => store.GetLeaseAsync(foreign, withKeys: true).AsTask()),
            ("leases", false, () => store.ListLeasesAsync().ToListAsync().AsTask()),
            ("revoke", true, () => store.RevokeLeaseAsync(own).AsTask()),
            ("revoke another's", false, () => store.RevokeLeaseAsync(foreign).AsTask()),
            ("compact", false, () => store.CompactAsync(revision).AsTask()),
        ];
    }

    private async Task AssertEndsAsync(IKeyValueClient store, string code, Func<Task> withdraw, bool closes = false)
    {
        string key = $"own/{Fresh()}";
        await using Watching watch = await Watching.BeginAsync(store, key);
        Assert.Equal((await store.PutAsync(key, "before"), "Put =before"), await watch.NextAsync(key));

        await withdraw();
        Task[] requests = [store.PutAsync(key, "after").AsTask(), .. store.ReadsOf(key, null).Select(read => read.ReadAsync())];
        long hidden = await cluster.Trusted.PutAsync(key, "hidden");

        string[] outcomes = await Task.WhenAll(requests.Append(watch.NextAsync()).Select(Cases.OutcomeAsync));

        // A deleted user's connections are closed after two seconds, and a slow machine may not have responded to the put by then.
        Assert.All(outcomes.Skip(closes && outcomes[0] == ErrorCodes.UnknownOutcome ? 1 : 0), outcome => Assert.Equal(code, outcome));
        Assert.Equal((hidden, 2), await cluster.Trusted.GetAsync(key) is { } entry ? (entry.Revision, entry.Version) : default);
    }

    private async Task<long> StoreRevisionAsync() => (await cluster.Trusted.GetRangeAsync("any")).StoreRevision;

    private async Task<long> LeaseOfAsync(params string[] keys)
    {
        LeaseInfo lease = await cluster.Trusted.GrantLeaseAsync(Hour);
        await cluster.Trusted.CommitAsync(Do(keys.Select(key => Put(key, "x", new() { Lease = lease.Id }))));
        return lease.Id;
    }

    /// <summary>Three nodes that require authentication, each with an audit log in a file.</summary>
    public sealed class SecuredNodes()
        : FrontEndCluster(3, options => options.Auth.AuditLogPath = Path.Combine(options.Cluster.DbRootDir, $"audit{options.Cluster.NodeId}.log"))
    {
        /// <summary>Manages users and roles at the leader, so that the followers lag behind its changes.</summary>
        internal StoreAuth Auth { get; private set; } = null!;

        public override async Task InitializeAsync()
        {
            await base.InitializeAsync();
            await SecuredNode.SecureAsync(Auth = Trusted.Auth);
        }

        /// <summary>Reads the complete lines of a node's audit log.</summary>
        internal IEnumerable<JsonNode> AuditOf(EmbeddedEngine node)
        {
            string path = Nodes[node.NodeId].Options.Auth.AuditLogPath!;
            using StreamReader file = new(new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite));
            return file.ReadToEnd().Split('\n')[..^1].Select(line => JsonNode.Parse(line)!);
        }
    }
}
