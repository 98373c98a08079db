using System.Text.Json;
using DEngine.Hosting.Tests.Engine;
using DEngine.Hosting.Tests.Store;
using DEngine.Network.Access;

namespace DEngine.Hosting.Tests.Access;

/// <summary>Tests how callers authenticate, when their credentials stop working, and what the audit log records.</summary>
public sealed class AuthenticationTests
{
    [Fact]
    public async Task A_token_is_valid_at_every_node_until_its_password_changes()
    {
        await using EngineCluster cluster = await SecuredCluster.StartAsync(3);
        string token = await cluster.Any.TokenOfAsync("app");
        foreach (EmbeddedEngine engine in cluster.Running) await engine.ClientWith(token).PutAsync("own/k", "v");
        await using DEngineClient native = cluster.Connect("app", node: 2);
        await using Watcher idle = await Watcher.BeginAsync(native, "own/idle");

        await cluster.Any.Client.Auth.ChangePasswordAsync("app", "another");

        Assert.Contains("password is incorrect", (await Assert.ThrowsAsync<UnauthenticatedException>(idle.NextChangeAsync)).Message, StringComparison.Ordinal);
        foreach (EmbeddedEngine engine in cluster.Running)
            await Assert.ThrowsAsync<UnauthenticatedException>(() => engine.ClientWith(token).GetAsync("own/k").AsTask());
    }

    [Fact]
    public async Task A_long_unauthenticated_request_is_rejected_without_being_read()
    {
        await using EngineCluster cluster = await SecuredCluster.StartAsync(1, options => options.Limits.MaxValueBytes = 20_000);
        await using DEngineClient anonymous = cluster.Connect(null), user = cluster.Connect("app");
        byte[] beyondTheLimit = new byte[30_000];
        Txn comparison = Txn.If(Txn.Value("own/k").Is(beyondTheLimit));

        await Assert.ThrowsAsync<UnauthenticatedException>(() => anonymous.PutAsync("own/k"u8.ToArray(), beyondTheLimit).AsTask());
        await Assert.ThrowsAsync<UnauthenticatedException>(() => anonymous.CommitAsync(comparison).AsTask());
        await Assert.ThrowsAsync<InvalidRequestException>(() => user.PutAsync("own/k"u8.ToArray(), beyondTheLimit).AsTask());
        await Assert.ThrowsAsync<InvalidRequestException>(() => user.CommitAsync(comparison).AsTask());
    }

    [Fact]
    public async Task Clients_with_credentials_and_the_application_keep_working_while_authentication_is_being_enabled()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3);
        await using DEngineClient native = cluster.Connect("app", node: 2), none = cluster.Connect(null, node: 3);
        await using Watcher watcher = await Watcher.BeginAsync(native, "own/watched");
        using var done = new CancellationTokenSource();
        async Task WriteAsync(IKeyValueClient client)
        {
            while (!done.IsCancellationRequested) await client.PutAsync("own/k", "v");
        }

        Task writing = Task.WhenAll(cluster.Running.Select(engine => WriteAsync(engine.Client)).Append(WriteAsync(native)));
        Task anonymous = Task.Run(async () =>
        {
            while (true) await none.PutAsync("anonymous", "v");
        });
        await SecuredCluster.SecureAsync(cluster.Any);
        await Assert.ThrowsAsync<UnauthenticatedException>(() => anonymous);
        await native.PutAsync("own/watched", "v");
        await done.CancelAsync();
        await writing;

        await watcher.ExpectAsync("Put own/watched=v");
        Assert.InRange((await cluster.Any.Client.GetAsync("anonymous"))?.Revision ?? 0, 0, (await none.Auth.GetStatusAsync()).Revision);
    }

    [Fact]
    public async Task A_token_expires_and_cannot_be_altered_or_outlive_its_user()
    {
        await using EngineCluster cluster = await SecuredCluster.StartAsync(1);
        EmbeddedEngine engine = cluster.Any;
        Task<string> TryAsync(string token) => SecuredCluster.OutcomeOfAsync(() => engine.ClientWith(token).GetAsync("own/k").AsTask());
        string token = await engine.TokenOfAsync("app");
        Assert.Equal("ok", await TryAsync(token));
        for (int i = 0; i < token.Length; i++)
        {
            Assert.Equal(ErrorCodes.Unauthenticated, await TryAsync($"{token[..i]}{(token[i] == 'A' ? 'Q' : 'A')}{token[(i + 1)..]}"));
            Assert.Equal(ErrorCodes.Unauthenticated, await TryAsync(token[..i]));
        }

        await engine.Client.Auth.DeleteUserAsync("app");
        await engine.Client.Auth.AddUserAsync("app", SecuredCluster.PasswordOf("app"));
        await engine.Client.Auth.GrantRoleAsync("app", "narrow");
        Assert.Equal(ErrorCodes.Unauthenticated, await TryAsync(token));

        await cluster.StopNodeAsync(1);
        engine = await cluster.StartNodeAsync(1, options => options.Auth.TokenTtlSecs = 1);
        await engine.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        token = await engine.TokenOfAsync("app");
        await EngineCluster.UntilAsync(async () => await TryAsync(token) == ErrorCodes.Unauthenticated);
    }

    [Fact]
    public async Task A_certificate_authenticates_the_user_that_it_names()
    {
        await using EngineCluster cluster = await SecuredCluster.StartAsync(1);
        EmbeddedEngine engine = cluster.Any;
        await engine.Client.Auth.AddUserAsync("service", password: null);
        await engine.Client.Auth.GrantRoleAsync("service", "narrow");
        Caller service = Caller.From(SecuredCluster.Origin, certificateName: "service");
        await engine.Parts.Store.ClientFor(service).PutAsync("own/k", "v");
        await Assert.ThrowsAsync<PermissionDeniedException>(
            () => engine.Parts.Authentication.Access.DemandRootAsync(service, "backup", isAuthorizedAgainByLeader: false, CancellationToken.None));
        await engine.Parts.Authentication.Access.DemandRootAsync(
            Caller.From(SecuredCluster.Origin, certificateName: "root"), "backup", isAuthorizedAgainByLeader: false, CancellationToken.None);
        await Assert.ThrowsAsync<UnauthenticatedException>(
            () => engine.Parts.Store.ClientFor(Caller.From(SecuredCluster.Origin, certificateName: "other")).GetAsync("own/k").AsTask());
        await Assert.ThrowsAsync<UnauthenticatedException>(() => engine.TokenOfAsync("service", password: ""));
    }

    [Fact]
    public async Task Guesses_are_limited_and_do_not_lock_out_other_addresses()
    {
        await using EngineCluster cluster = await SecuredCluster.StartAsync(1);
        string[] outcomes =
            await Task.WhenAll(Enumerable.Range(0, 100).Select(i => SecuredCluster.OutcomeOfAsync(() => cluster.Any.TokenOfAsync("root", $"guess {i}"))));
        Assert.InRange(outcomes.Count(outcome => outcome == ErrorCodes.Unauthenticated), LoginThrottle.FailuresOfUserMax, 20);
        Assert.Contains(ErrorCodes.Overloaded, outcomes);
        await cluster.Any.TokenOfAsync("root", origin: "192.0.2.2");
    }

    [Fact]
    public async Task The_audit_log_names_callers_and_no_secret_and_is_bounded()
    {
        await using var cluster = new EngineCluster(1);
        string path = Path.Combine(cluster.DirectoryOf(1), "..", "audit.log");
        EmbeddedEngine engine = await cluster.StartNodeAsync(1, options => options.Auth.AuditLogPath = path);
        await SecuredCluster.SecureAsync(engine);
        string token = await engine.TokenOfAsync("root");
        await engine.ClientWith(token).Auth.AddRoleAsync("a \"quoted\" role");
        await Assert.ThrowsAsync<UnauthenticatedException>(() => engine.TokenOfAsync(user: "secret in the wrong field"));
        await using (DEngineClient app = cluster.Connect("app"))
            await Assert.ThrowsAsync<PermissionDeniedException>(() => app.PutAsync("other/k", "secret value").AsTask());
        await using (DEngineClient app = cluster.Connect("app")) await Assert.ThrowsAsync<PermissionDeniedException>(() => app.Auth.ListUsersAsync());
        await Assert.ThrowsAsync<UnauthenticatedException>(() => engine.ClientWith(null).Auth.GetRoleAsync("narrow"));
        for (int i = 0; i < 100_000; i++)
            engine.Parts.Authentication.Access.Audit.OnRejection(SecuredCluster.Origin, user: null, "flood", ErrorCodes.Unauthenticated);
        await engine.ClientWith(token).Auth.DisableAsync();
        await cluster.StopNodeAsync(1);

        string text = await File.ReadAllTextAsync(path);
        JsonElement[] lines = [.. text.TrimEnd().Split('\n').Select(line => JsonSerializer.Deserialize<JsonElement>(line))];
        string[] fields = ["event", "user", "from", "operation", "role", "outcome"];
        string[] reported = [.. lines.Select(
            line => string.Join(' ', fields.Select(name => line.TryGetProperty(name, out JsonElement value) ? value.GetString() : null).OfType<string>()))];
        Assert.Contains("change enable ok", reported);
        Assert.Contains("login root 192.0.2.1 ok", reported);
        Assert.Contains("change root add_role a \"quoted\" role ok", reported);
        Assert.Contains("login 192.0.2.1 unauthenticated", reported);
        Assert.Contains("refusal app 127.0.0.1 put permission_denied", reported);
        Assert.Contains("refusal app 127.0.0.1 list_users permission_denied", reported);
        Assert.Contains("refusal 192.0.2.1 get_role unauthenticated", reported);
        Assert.Contains("change root disable ok", reported);
        Assert.DoesNotContain("secret", text, StringComparison.Ordinal);
        Assert.DoesNotContain(token, text, StringComparison.Ordinal);
        int flood = reported.Count(line => line.Contains("flood", StringComparison.Ordinal));
        Assert.InRange(flood, 1, 10_000);
        Assert.Equal(100_000 - flood, lines.Sum(line => line.TryGetProperty("dropped", out JsonElement dropped) ? dropped.GetInt32() : 0));
    }

    [Fact]
    public async Task A_permission_error_names_the_user_and_the_keys_as_text()
    {
        await using EngineCluster cluster = await SecuredCluster.StartAsync(1);
        await using DEngineClient native = cluster.Connect("app");
        foreach (IKeyValueClient app in new[] { native, cluster.Any.ClientWith(await cluster.Any.TokenOfAsync("app")) })
        {
            await AssertErrorContainsAsync("put on the key \"a?[2J\".", async () => await app.PutAsync("a\e[2J", "v"));
            await AssertErrorContainsAsync("get on the key \"b\".", async () => await app.GetAsync("b"));
            await AssertErrorContainsAsync("scan on the prefix \"c/\".", async () => await app.ScanAsync("c/"));
            await AssertErrorContainsAsync("range on the keys from \"d\" to \"f\".", async () => await app.GetRangeAsync(KeyRange.Between("d", "f")));
            await AssertErrorContainsAsync("watch on all keys.", async () => await app.WatchAsync(KeyRange.All).FirstAsync());
            await AssertErrorContainsAsync("txn on the key \"g\", the key \"h\".",
                async () => await app.CommitAsync(Txn.If(Txn.Absent("g")).Then(Txn.Put("g", "v"), Txn.Delete("h"))));
            await AssertErrorContainsAsync("get_user. Nothing was done. This operation requires the root role.",
                () => app.Auth.GetUserAsync(new string('x', 300)));
        }

        static async Task AssertErrorContainsAsync(string text, Func<Task> request) =>
            Assert.Contains($"the user \"app\" do not allow {text}",
                (await Assert.ThrowsAsync<PermissionDeniedException>(request)).Message, StringComparison.Ordinal);
    }
}
