using System.Net.Http.Headers;
using DEngine.Network.Access;
using DEngine.Network.Requests;
using DEngine.Server.CommandLine;
using DEngine.Server.Tests.Access;
using DEngine.Server.Tests.CommandLine;

namespace DEngine.Server.Tests.Quotas;

/// <summary>Each test has its own user, who may write keys that are prefixed with its name.</summary>
public sealed class QuotaFrontEndTests(SecuredNode node) : IClassFixture<SecuredNode>
{
    private const string Root = "--user root:secret:root";

    [Fact]
    public async Task An_administrator_sets_lists_and_deletes_quotas()
    {
        await AddUserAsync("ada");
        await node.Engine.Client.PutAsync("ada/k", "value");

        Assert.Equal("user 'ada'\t0 of 3 leases", (await RunAsync($"quota set user ada --leases 3 {Root}")).Out.Trim());
        Assert.Equal(2, (await RunAsync($"quota set {Root} user ada --requests-per-second 100")).Out.Trim().Split('\n').Length);
        Assert.Equal("", (await RunAsync($"quota set prefix ada/ --bytes 1.5KiB --keys 7 {Root}")).Error);
        Assert.Contains("prefix 'ada/'\t10 of 1536 bytes|prefix 'ada/'\t1 of 7 keys|",
            (await RunAsync($"quota list {Root}")).Out.ReplaceLineEndings("|"), StringComparison.Ordinal);
        string metrics = await node.Http.GetStringAsync(new Uri("/metrics", UriKind.Relative));
        Assert.Contains("dengine_quota_used{node_id=\"1\",prefix=\"ada/\",resource=\"bytes\"} 10\n", metrics, StringComparison.Ordinal);
        Assert.Contains("dengine_quota_limit{node_id=\"1\",resource=\"leases\",user=\"ada\"} 3\n", metrics, StringComparison.Ordinal);

        Assert.Equal(2, (await RunAsync("quota remove user ada --user ada:secret:ada")).ExitCode);
        Assert.Contains("Authentication is required", (await RunAsync("quota remove user ada")).Error, StringComparison.Ordinal);
        Assert.Equal(0, (await RunAsync("quota remove user ada", userVariable: "root:secret:root")).ExitCode);
        Assert.Equal(1, (await RunAsync($"quota remove user ada {Root}")).ExitCode);
    }

    [Fact]
    public async Task A_quota_is_named_by_two_arguments_and_the_user_option_only_authenticates()
    {
        await AddUserAsync("bea");

        Assert.Equal("user 'bea'\t0 of 3 leases", (await RunAsync($"quota set user bea --leases 3 {Root}")).Out.Trim());
        Assert.Equal("prefix 'user'\t0 of 7 keys", (await RunAsync($"quota set {Root} --keys 7 prefix user")).Out.Trim());
        Assert.Contains("the password is missing", (await RunAsync("quota remove user bea --user root")).Error, StringComparison.Ordinal);
        Assert.Equal(0, (await RunAsync("quota remove user bea", userVariable: "root:secret:root")).ExitCode);
        Assert.Equal(1, (await RunAsync($"quota remove user bea {Root}")).ExitCode);
        Assert.Equal(0, (await RunAsync($"quota remove prefix user {Root}")).ExitCode);
    }

    [Theory]
    [InlineData("quota set --leases 1", "specify the quota")]
    [InlineData("quota set app --leases 1", "'dengine quota set user NAME'")]
    [InlineData("quota remove prefix", "'dengine quota remove prefix PREFIX'")]
    [InlineData("quota set user app", "The quota has no limit")]
    [InlineData("quota set user app --keys 1", "apply only to a prefix")]
    [InlineData("quota set prefix p --leases 1", "apply only to a user")]
    [InlineData("quota set prefix p --bytes 2XB", "a number of bytes")]
    [InlineData("quota set user nobody --leases 1", "There is no user")]
    [InlineData("lease revoke --owner app --ownerless", "exactly one of a lease ID")]
    [InlineData("lease revoke", "exactly one of a lease ID")]
    [InlineData("lease revoke 7 --owner app", "exactly one of a lease ID")]
    public async Task A_usage_error_reports_what_is_wrong(string command, string reason)
    {
        Session rejected = await RunAsync($"{command} {Root}");
        Assert.Contains(reason, rejected.Error, StringComparison.Ordinal);
        Assert.Equal(2, rejected.ExitCode);
    }

    [Fact]
    public async Task The_list_of_leases_names_their_owner_and_one_command_revokes_them()
    {
        await AddUserAsync("leaky");
        for (int i = 0; i < 2; i++) await RunAsync("lease grant 600 --user leaky:secret:leaky");
        long other = (await node.Engine.Client.GrantLeaseAsync(TimeSpan.FromHours(1))).Id;

        Assert.Contains("0 keys\tof 'leaky'", (await RunAsync($"lease list {Root}")).Out, StringComparison.Ordinal);
        Assert.Equal("revoked 2 leases", (await RunAsync($"lease revoke --owner leaky {Root}")).Out.Trim());
        Assert.Equal("revoked", (await RunAsync($"lease revoke {other} {Root}")).Out.Trim());
    }

    [Fact]
    public async Task Every_API_names_the_exceeded_prefix_quota()
    {
        const string Named = "would exceed its quota of 0 keys";
        string token = await AddUserAsync("full"), put = $"{{'key':'{JsonCalls.Base64("full/k")}'}}";
        await RunAsync($"quota set prefix full/ --keys 0 {Root}");
        await using DEngineClient native = Connect("full", TimeSpan.FromMinutes(1));

        foreach (IKeyValueClient client in (IKeyValueClient[])[node.Engine.Client, native])
            Assert.Contains(
                Named, (await Assert.ThrowsAsync<StorageFullException>(() => client.PutAsync("full/k", "v").AsTask())).Message, StringComparison.Ordinal);
        AssertRejected(507, Named, await node.SendAsync("/put", "{'key':'full/k','value':'v'}", token));
        AssertRejected(429, Named, await node.SendAsync("/v3/kv/put", put, token));
        AssertRejected(8, Named, await node.CallAsync("/etcdserverpb.KV/Put", put, token));
        await Waiting.UntilAsync(async () => (await node.Http.GetStringAsync(new Uri("/metrics", UriKind.Relative))).Split('\n')
            .Count(line => line.Contains("etcdserverpb.KV/Put", StringComparison.Ordinal)
                && line.Contains("outcome=\"quota\"", StringComparison.Ordinal)) >= 2);
    }

    [Fact]
    public async Task Every_remote_API_names_the_exceeded_rate_quota()
    {
        const string Named = "has reached its quota of 1 requests per second";
        string token = await AddUserAsync("fast"), key = $"{{'key':'{JsonCalls.Base64("fast/k")}'}}";
        await RunAsync($"quota set user fast --requests-per-second 1 {Root}");
        await using DEngineClient native = Connect("fast", TimeSpan.FromSeconds(1));

        await Task.WhenAll(
            UntilNamedAsync(async () => (await Record.ExceptionAsync(() => native.GetAsync("fast/k").AsTask()) as OverloadedException)?.Message),
            UntilNamedAsync(async () => (await Record.ExceptionAsync(() => native.PutAsync("fast/k", "v").AsTask()) as OverloadedException)?.Message),
            UntilNamedAsync(() => RejectionWithPauseAsync("/get?key=fast/k", json: null)),
            UntilNamedAsync(() => RejectionWithPauseAsync("/put", "{'key':'fast/k','value':'v'}")),
            UntilNamedAsync(() => RejectionWithPauseAsync("/v3/kv/range", key)),
            UntilNamedAsync(async () => await node.CallAsync("/etcdserverpb.KV/Put", key, token) is (8, var text) ? text : null));

        static Task UntilNamedAsync(Func<Task<string?>> rejection) => Waiting.UntilAsync(async () =>
            (await Task.WhenAll(Enumerable.Range(0, 5).Select(_ => rejection()))).Any(text => text?.Contains(Named, StringComparison.Ordinal) == true));

        async Task<string?> RejectionWithPauseAsync(string path, string? json)
        {
            using HttpRequestMessage request = new(json is null ? HttpMethod.Get : HttpMethod.Post, new Uri(path, UriKind.Relative));
            (request.Content, request.Headers.Authorization) =
                (json is null ? null : new StringContent(json.Replace('\'', '"')), new AuthenticationHeaderValue("Bearer", token));
            using HttpResponseMessage response = await node.Http.SendAsync(request);
            return (int)response.StatusCode == 429 && response.Headers.RetryAfter is not null ? await response.Content.ReadAsStringAsync() : null;
        }
    }

    [Fact]
    public void The_time_that_a_rejected_request_was_held_back_does_not_count_as_load()
    {
        using RequestMeter meter = new();
        meter.StartSampling(_ => null);

        meter.Record(StoreMethods.Native.Other, RequestOutcome.Overloaded, TimeSpan.FromSeconds(1), bytes: 0, new KnownSubject(Caller.Trusted));
        meter.Record(StoreMethods.Native.Other, RequestOutcome.Ok, TimeSpan.FromTicks(7), bytes: 0, new KnownSubject(Caller.Trusted));

        Assert.Equal(7, meter.Sampler!.Read().Ticks.Sum(sample => sample.Weight));
    }

    [Theory]
    [InlineData("large", 100, 400_000, 2)]
    [InlineData("many", 2000, 1, 512)]
    public async Task Only_a_bounded_number_of_the_requests_beyond_a_rate_are_delayed(string user, int calls, int valueBytes, int heldMax)
    {
        Caller caller = await LimitedAsync(user);
        byte[] value = new byte[valueBytes];
        using CancellationTokenSource leaving = new();
        Task[] puts = [.. Enumerable.Range(0, calls).Select(_ => ClientFor(caller).PutAsync($"{user}/k", value, leaving.Token).AsTask())];

        await leaving.CancelAsync();

        // A few more are within the rate.
        Exception?[] errors = await Task.WhenAll(puts.Select(put => Record.ExceptionAsync(() => put)));
        Assert.InRange(errors.Count(error => error is not OverloadedException), 1, heldMax + 20);
    }

    [Fact]
    public async Task A_transaction_that_deletes_is_exempt_from_the_rate_limit_if_it_reads_single_keys_but_not_if_it_reads_ranges()
    {
        Caller caller = await LimitedAsync("sly");
        TxnOperation delete = Txn.Delete("sly/none");

        Assert.Equal(0, await CountRejectedAsync(Txn.If(Txn.Exists("sly/k")).Then(delete).Else(Txn.Get("sly/k"))));
        Assert.InRange(await CountRejectedAsync(Txn.Do(delete, Txn.Do(Txn.Get(KeyRange.Prefix("sly/"))))), 1, 20);
        Assert.InRange(await CountRejectedAsync(Txn.If(Txn.Exists(KeyRange.Prefix("sly/"))).Then(delete)), 1, 20);

        async Task<int> CountRejectedAsync(Txn transaction) =>
            (await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => Record.ExceptionAsync(() => ClientFor(caller).CommitAsync(transaction).AsTask()))))
                .OfType<OverloadedException>().Count();
    }

    [Fact]
    public async Task A_rate_limit_does_not_reject_repeated_prefix_deletions_with_a_limit_over_HTTP()
    {
        await LimitedAsync("tidy");
        string token = await node.TokenOfAsync("tidy");
        for (int i = 0; i < 10; i++) Assert.Equal(200, (await node.SendAsync("/delete", "{'prefix':'tidy/','limit':1}", token)).Status);
    }

    [Fact]
    public async Task The_leases_without_an_owner_are_revoked_together_and_keys_with_a_time_to_live_stay()
    {
        (IKeyValueClient store, TimeSpan hour) = (node.Engine.Client, TimeSpan.FromHours(1));
        long owned = (await ClientFor(Caller.From("test", await AddUserAsync("keeper"))).GrantLeaseAsync(hour)).Id;
        await store.GrantLeaseAsync(hour);
        await store.PutAsync("expiring", "v", hour);

        Assert.Equal("revoked 1 lease", (await RunAsync($"lease revoke --ownerless {Root}")).Out.Trim());

        Assert.NotNull(await store.GetAsync("expiring"));
        Assert.True(await store.RevokeLeaseAsync(owned));
    }

    private static void AssertRejected(int status, string text, (int Status, string Text) response)
    {
        Assert.Contains(text, response.Text, StringComparison.Ordinal);
        Assert.Equal(status, response.Status);
    }

    private DEngineClient Connect(string user, TimeSpan timeout) =>
        new(new DEngineClientOptions { Endpoints = [node.Address], User = user, Password = SecuredNode.PasswordOf(user), RequestTimeout = timeout });

    private IKeyValueClient ClientFor(Caller caller) => node.Engine.Parts.Store.ClientFor(caller);

    /// <summary>A new user that may send one request a second.</summary>
    private async Task<Caller> LimitedAsync(string name)
    {
        string token = await AddUserAsync(name);
        await RunAsync($"quota set user {name} --requests-per-second 1 {Root}");
        return Caller.From("test", token);
    }

    /// <returns>The user's token.</returns>
    private async Task<string> AddUserAsync(string name)
    {
        await SecuredNode.AddUserAsync(node.Engine.Client.Auth, name, new KeyPermission(KeyRange.Prefix($"{name}/"), KeyAccess.ReadWrite));
        return await node.TokenOfAsync(name);
    }

    private async Task<Session> RunAsync(string command, string? userVariable = null)
    {
        using StringWriter output = new(), error = new();
        Terminal terminal = new(output, error) { Variable = name => name == "DENGINE_USER" ? userVariable : null };
        int exitCode = await DEngineCommandLine.RunAsync([.. command.Split(' '), "-e", node.Address, "--timeout", "60"], terminal);
        return new Session(exitCode, output.ToString(), error.ToString());
    }
}
