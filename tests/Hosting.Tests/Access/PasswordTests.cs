using DEngine.Core.StateMachine.Access;
using DEngine.Hosting.Tests.Engine;
using DEngine.Hosting.Tests.Store;
using DEngine.Network.Access;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace DEngine.Hosting.Tests.Access;

/// <summary>Tests what a password check costs a node, whom a wrong password locks out, and that a password arrives unaltered.</summary>
public sealed class PasswordTests
{
    private const string Loopback = "127.0.0.1";

    [Fact]
    public async Task The_clients_of_a_node_that_stops_need_no_slow_hash_at_the_next_one()
    {
        await using EngineCluster cluster = await SecuredCluster.StartAsync(3);
        string[] users = [.. Enumerable.Range(0, 20).Select(number => $"agent{number}")];
        foreach (string user in users)
        {
            await cluster.Any.Client.Auth.AddUserAsync(user, SecuredCluster.PasswordOf(user));
            await cluster.Engines[2]!.TokenOfAsync(user);
        }

        await cluster.StopNodeAsync(3);
        await LogInAllAsync(node: 1);

        await (await cluster.StartNodeAsync(3)).WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        await LogInAllAsync(node: 3);

        async Task LogInAllAsync(int node)
        {
            foreach (string user in users)
            {
                await using DEngineClient client = cluster.Connect(user, node);
                Assert.NotNull(await client.Auth.GetUserAsync(user));
            }

            Assert.Equal(0, cluster.Engines[node - 1]!.Parts.Authentication.Access.SlowHashes);
        }
    }

    [Fact]
    public async Task A_verified_password_works_for_no_other_user_and_stops_working_when_it_is_changed()
    {
        await using EngineCluster cluster = await SecuredCluster.StartAsync(1);
        await cluster.Any.TokenOfAsync("app");

        await Assert.ThrowsAsync<UnauthenticatedException>(() => cluster.Any.TokenOfAsync("root", SecuredCluster.PasswordOf("app")));
        await cluster.Any.Client.Auth.ChangePasswordAsync("app", "another");
        await Assert.ThrowsAsync<UnauthenticatedException>(() => cluster.Any.TokenOfAsync("app"));
    }

    [Fact]
    public async Task Retries_with_an_old_password_do_not_lock_out_other_clients_at_the_same_address()
    {
        await using EngineCluster cluster = await SecuredCluster.StartAsync(1);
        await cluster.Any.Client.Auth.ChangePasswordAsync("app", "second");

        for (int round = 0; round < 10; round++)
            await Task.WhenAll(
                Enumerable.Range(0, 10).Select(_ => Assert.ThrowsAsync<UnauthenticatedException>(() => cluster.Any.TokenOfAsync("app", origin: Loopback))));

        await using DEngineClient renewed = cluster.Connect("app", password: "second");
        await renewed.PutAsync("own/k", "v");
    }

    [Fact]
    public async Task A_rejected_password_works_once_it_is_set()
    {
        await using EngineCluster cluster = await SecuredCluster.StartAsync(1);
        await using DEngineClient early = cluster.Connect("app", password: "second");
        await Assert.ThrowsAsync<UnauthenticatedException>(() => early.GetAsync("own/k").AsTask());

        await cluster.Any.Client.Auth.ChangePasswordAsync("app", "second");

        await EngineCluster.UntilAsync(async () => await SecuredCluster.OutcomeOfAsync(() => early.GetAsync("own/k").AsTask()) == "ok");
    }

    [Fact]
    public async Task Guesses_that_are_sent_together_and_cancelled_still_count_toward_the_limit()
    {
        await using EngineCluster cluster = await SecuredCluster.StartAsync(1);
        await cluster.Any.TokenOfAsync("root");
        Account root = cluster.Any.Parts.Authentication.Access.State.FindUser("root")!;

        // Call the verifier directly to fix the order. Through an engine, the correct password could overtake the guesses.
        var logins = new PasswordAuthenticator(cluster.Any.Parts.Store.Service.Loop);
        foreach (int guess in Enumerable.Range(0, 100))
            _ = logins.VerifyAsync(root, "root", $"guess {guess}", SecuredCluster.Origin, new CancellationToken(canceled: true));

        await Assert.ThrowsAsync<OverloadedException>(
            () => logins.VerifyAsync(root, "root", SecuredCluster.PasswordOf("root"), SecuredCluster.Origin, CancellationToken.None));
    }

    [Fact]
    public async Task The_limit_on_guesses_reaches_a_native_client_as_a_temporary_overload()
    {
        await using EngineCluster cluster = await SecuredCluster.StartAsync(1);
        int guess = 0;

        // The limit lifts every few seconds, so on a slow machine a client may get in.
        await EngineCluster.UntilAsync(async () =>
        {
            while (await SecuredCluster.OutcomeOfAsync(() => cluster.Any.TokenOfAsync("app", $"guess {guess++}", Loopback)) != ErrorCodes.Overloaded)
                await Task.Yield();
            await using DEngineClient client = cluster.Connect("app");
            Func<Task>[] requests = [() => client.GetAsync("own/k").AsTask(), () => client.PutAsync("own/k", "v").AsTask(), () => WatchAsync(client)];
            string[] outcomes = await Task.WhenAll(requests.Select(SecuredCluster.OutcomeOfAsync));
            Assert.DoesNotContain(ErrorCodes.Unauthenticated, outcomes);
            await EngineCluster.UntilAsync(async () => await SecuredCluster.OutcomeOfAsync(requests[0]) == "ok");
            return outcomes.All(outcome => outcome == ErrorCodes.Overloaded);
        });

        static async Task WatchAsync(DEngineClient client) => await (await Watcher.BeginAsync(client, "own/k")).DisposeAsync();
    }

    [Fact]
    public async Task A_password_with_an_encoding_error_is_not_set()
    {
        await using EngineCluster cluster = await SecuredCluster.StartAsync(1);
        foreach (string password in (string[])["p\uFFFDss", "p\uD800ss"])
        {
            await Assert.ThrowsAsync<InvalidRequestException>(() => cluster.Any.Client.Auth.AddUserAsync("new", password));
            await Assert.ThrowsAsync<InvalidRequestException>(() => cluster.Any.Client.Auth.ChangePasswordAsync("app", password));
        }

        Assert.Throws<ArgumentException>(() => cluster.Connect("app", password: "p\uD800ss"));
        Assert.Contains("UTF-8", (await Assert.ThrowsAsync<UnauthenticatedException>(() => cluster.Any.TokenOfAsync("app", "p\uFFFDss"))).Message,
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(" a,b;c=\"🔑\" ", "")]
    [InlineData("from a file", "\r\n")]
    public async Task A_password_in_a_configuration_section_is_used_verbatim_except_for_its_line_ending(string password, string lineEnd)
    {
        await using EngineCluster cluster = await SecuredCluster.StartAsync(1);
        await cluster.Any.Client.Auth.ChangePasswordAsync("app", password);
        IConfiguration section = new ConfigurationBuilder().AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["Endpoints"] = $"{cluster.EndpointOf(1)},requestTimeout=60s",
            ["User"] = "app",
            ["Password"] = password + lineEnd,
        }).Build();

        await using ServiceProvider provider = new ServiceCollection().AddDEngineClient(section).BuildServiceProvider();
        await provider.GetRequiredService<IKeyValueClient>().PutAsync("own/k", "v");
    }
}
