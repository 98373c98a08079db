using System.Text.Json;
using System.Text.Json.Serialization;
using DEngine.Core.Service;
using DEngine.Hosting.Tests.Access;
using DEngine.Hosting.Tests.Engine;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Services;
using DEngine.StateMachines;
using Microsoft.Extensions.DependencyInjection;
using static DEngine.Hosting.Tests.Services.Shops;
using static DEngine.Tests.Shared.Shop;

namespace DEngine.Hosting.Tests.Services;

/// <summary>Commands and queries of a service, from a node's own process and by the native client.</summary>
public sealed partial class ServiceCallTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_caller_at_a_follower_gets_replies_results_and_the_cause_of_each_failure(bool isRemote)
    {
        await using EngineCluster cluster = await StartAsync(3, options => options.Limits.MaxValueBytes = 4096);
        EmbeddedEngine follower = cluster.Running.First(engine => !engine.IsLeader);
        await using DEngineClient client = cluster.ClientAt((int)follower.NodeId);
        IServiceClient Named(string name) => isRemote ? client.Service(name) : follower.Service(name);
        IServiceClient shop = Named("shop");

        Assert.Equal(new Receipt(1), await shop.SendAsync(new Buy("tea")));
        Assert.Equal(new Receipt(2), await shop.SendAsync(new Buy("tea"), "order 7"));
        Assert.Equal(new Receipt(2), await cluster.Any.Service("shop").SendAsync(new Buy("tea"), "order 7"));
        await AssertRejectedAsync(shop.SendAsync(new Buy("jam"), "order 7"), ErrorCodes.InvalidRequest, "first command was applied");
        await AssertRejectedAsync(shop.SendAsync(new Buy("jam"), ""), ErrorCodes.InvalidRequest, "idempotency key");

        var thrown = await Assert.ThrowsAsync<ApplyFailedException>(async () => await shop.SendAsync(new Buy("wrong")));
        Assert.Equal(("InvalidOperationException", "sold out: for good"), (thrown.ExceptionType, thrown.ExceptionMessage));
        thrown = await Assert.ThrowsAsync<ApplyFailedException>(async () => await shop.QueryAsync(new CountOf("wrong")));
        Assert.Equal(("InvalidOperationException", "no such shelf"), (thrown.ExceptionType, thrown.ExceptionMessage));

        string noBank = isRemote ? "does not expose a service named \"bank\"" : "has no service \"bank\"";
        await AssertRejectedAsync(Named("bank").SendAsync(new Buy("tea")), ErrorCodes.NotFound, noBank);
        await AssertRejectedAsync(Named("bank").QueryAsync(new CountOf("tea")), ErrorCodes.NotFound, noBank);
        await AssertRejectedAsync(shop.SendAsync(new Steal()), ErrorCodes.NotFound, "no such message: \"Steal\"");
        await AssertRejectedAsync(shop.SendAsync(new OtherBuy(7)), ErrorCodes.InvalidRequest, "not a valid Buy");
        await AssertRejectedAsync(shop.SendAsync(new Buy(new string('x', 5000))), ErrorCodes.TooLarge, "max_value_bytes");
        await AssertRejectedAsync(shop.QueryAsync(new CountOf(new string('x', 5000))), ErrorCodes.TooLarge, "max_value_bytes");
        await AssertRejectedAsync(shop.QueryAsync(new Catalogue(ServiceRead.ResultBytesMax)), ErrorCodes.TooLarge, "in pages");
        Assert.Equal(1 << 20, (await shop.QueryAsync(new Catalogue(1 << 20))).Length);
        Assert.Equal(2, await shop.QueryAsync(new CountOf("tea")));
    }

    [Fact]
    public async Task Only_the_embedding_application_can_use_messages_that_are_not_exposed()
    {
        await using EngineCluster cluster = await StartAsync(1);
        await using DEngineClient client = cluster.ClientAt(1);
        await client.Service("shop").SendAsync(new Buy("tea"));
        await AssertRejectedAsync(client.Service("shop").SendAsync(new Restock()), ErrorCodes.NotFound, "It exposes: [Buy, CountOf, Catalogue]");
        await AssertRejectedAsync(client.Service("shop").QueryAsync(new Takings()), ErrorCodes.NotFound, "It exposes: [Buy, CountOf, Catalogue]");
        Assert.Equal(1, await cluster.Any.Service("shop").QueryAsync(new Takings()));
        Assert.Equal(1, await cluster.Any.Service("shop").SendAsync(new Restock()));
    }

    [Fact]
    public void The_network_may_propose_only_a_remote_call_within_the_limit()
    {
        var limits = new RequestLimits(new TxnRules(100, 100));
        bool MayPropose(CommandBuffer command) => limits.MayPropose(EntryKind.Command, command.Fill(1, 1, 0).Span);
        byte[] shop = NamePrefix.Of("shop");
        var call = new ServiceCommand.Call("Buy", "", new byte[100], IsRemote: true);
        Assert.True(MayPropose(call.Encode(shop)));

        ServiceCommand[] others =
        [
            call with { IsRemote = false }, call with { Json = new byte[101] }, call with { Message = "" }, new ServiceCommand.Fire(),
            new ServiceCommand.Configure(1, []), new ServiceCommand.Handled("a:b", 1), new ServiceCommand.RemoveHandler("a:b"),
        ];
        Assert.All(others, other => Assert.False(MayPropose(other.Encode(shop))));
        Assert.False(MayPropose(CallerMark.Trusted.PrependTo(call.Encode(shop).Span)));
        Assert.False(MayPropose(call.Encode([0xFF, 0xFF, 0xFF, 0xFF, 0])));
        Assert.False(MayPropose(CommandBuffer.Copy(call.Encode(shop).Span[..^1])));
    }

    [Fact]
    public async Task A_halted_service_reports_the_halt_to_commands_queries_and_readers()
    {
        await using EngineCluster cluster = await StartAsync(1);
        await using DEngineClient client = cluster.ClientAt(1);
        Task waiting = client.Service("shop").TakeAsync(1);
        await AssertRejectedAsync(client.Service("shop").SendAsync(new Buy("poison")), ErrorCodes.UnknownOutcome, "unless it is skipped");
        await Assert.ThrowsAsync<StateMachineHaltedException>(() => waiting);
        foreach (IServiceClient shop in (IServiceClient[])[client.Service("shop"), cluster.Any.Service("shop")])
        {
            await AssertRejectedAsync(shop.SendAsync(new Buy("tea")), ErrorCodes.Halted, "OutOfMemoryException");
            await AssertRejectedAsync(shop.QueryAsync(new CountOf("tea")), ErrorCodes.Halted, "OutOfMemoryException");
        }
    }

    [Fact]
    public async Task A_remote_caller_fails_over_from_the_only_node_on_which_the_service_has_halted()
    {
        await using EngineCluster cluster = await StartAsync(3, version: 2);
        EmbeddedEngine leader = await cluster.LeaderAsync();
        await leader.Service("shop").SendAsync(new Buy("tea"));
        int old = leader.NodeId == 1 ? 2 : 1;
        await cluster.StopNodeAsync(old);
        cluster.StateMachines["shop"] = () => new Shop(version: 1);
        EmbeddedEngine halted = await cluster.StartNodeAsync(old);
        await Assert.ThrowsAsync<StateMachineHaltedException>(async () => await halted.Service("shop").QueryAsync(new CountOf("tea")));

        await using DEngineClient client = cluster.ClientAt(old);
        Assert.Equal(1, await client.Service("shop").QueryAsync(new CountOf("tea")));
    }

    [Fact]
    public async Task The_error_for_a_command_that_a_stuck_handler_blocks_names_the_handler()
    {
        StoredEventOptions events = new StoredEventOptions
        {
            BytesMax = 2000,
        }.AddHandler<Bought>("Mailer", (_, _, token) => Task.Delay(Timeout.Infinite, token));
        var services = new EngineServices
        {
            StateMachines = { ["shop"] = () => new Shop() },
            Events = { ["shop"] = events },
            RequestTimeout = EngineCluster.WaitLimit,
        };
        await using EmbeddedTestCluster cluster = await LoggedCluster.StartAsync(1, services);
        await using DEngineClient client = DEngineClient.Connect($"{cluster.Endpoints[0]},requestTimeout=60000");
        await client.Service("shop").SendAsync(new Buy("tea", Paper: 3000));
        await AssertRejectedAsync(client.Service("shop").SendAsync(new Buy("jam")), ErrorCodes.StorageFull, "Mailer:Bought");
        await AssertRejectedAsync(cluster[1].Service("shop").SendAsync(new Buy("jam")), ErrorCodes.StorageFull, "Mailer:Bought");
    }

    [Fact]
    public async Task A_command_that_is_not_exposed_reveals_nothing_about_a_stuck_handler_to_a_remote_caller()
    {
        StoredEventOptions events = new StoredEventOptions
        {
            BytesMax = 2000,
        }.AddHandler<Bought>("Mailer", (_, _, token) => Task.Delay(Timeout.Infinite, token));
        var services = new EngineServices
        {
            StateMachines = { ["shop"] = () => new Shop() },
            Events = { ["shop"] = events },
            RequestTimeout = EngineCluster.WaitLimit,
        };
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(1, services);
        await using DEngineClient client = DEngineClient.Connect($"{cluster.Endpoints[0]},requestTimeout=60000");
        await client.Service("shop").SendAsync(new Buy("tea", Paper: 3000));
        await AssertRejectedAsync(client.Service("shop").SendAsync(new Restock()), ErrorCodes.NotFound, "no such message");
    }

    [Fact]
    public async Task A_client_with_higher_limits_than_its_node_gets_an_error_that_names_the_exceeded_limit()
    {
        await using EngineCluster cluster = await StartAsync(1, options => options.Limits.MaxValueBytes = 4096);
        await using DEngineClient client = cluster.ClientAt(1);
        await AssertRejectedAsync(client.PutAsync("key", new byte[5000]), ErrorCodes.InvalidRequest, "at most 4096 are allowed (raft.limits.max_value_bytes)");
        await AssertRejectedAsync(client.CommitAsync(Txn.Do(Txn.Put("key", new byte[5000]))), ErrorCodes.InvalidRequest, "at most 4096 are allowed");
    }

    [Fact]
    public async Task A_slow_handler_is_never_reported_as_a_full_disk()
    {
        StoredEventOptions events = new StoredEventOptions { BytesMax = 2000 }.AddHandler<Bought>("Mailer", (_, _, _) => Task.CompletedTask);
        var services = new EngineServices
        {
            StateMachines = { ["shop"] = () => new Shop() },
            Events = { ["shop"] = events },
            RequestTimeout = EngineCluster.WaitLimit,
        };
        await using EmbeddedTestCluster cluster = await LoggedCluster.StartAsync(1, services);
        for (int rejections = 0, sent = 0; rejections < 20 && sent < 2000; sent++)
        {
            if (await Record.ExceptionAsync(async () => await cluster[1].Service("shop").SendAsync(new Buy("tea", Paper: 1800))) is not { } rejection) continue;
            Assert.Contains("limit of 2000 bytes, because the handler Mailer:Bought",
                Assert.IsType<StorageFullException>(rejection).Message, StringComparison.Ordinal);
            rejections++;
        }
    }

    [Fact]
    public async Task A_witness_sends_callers_elsewhere()
    {
        await using EngineCluster cluster = await StartAsync(3, options => options.Cluster.InitialCluster[2].Witness = true);
        await cluster.Any.Service("shop").SendAsync(new Buy("tea"));
        EmbeddedEngine witness = cluster.Engines[2]!;
        await EngineCluster.UntilAsync(() => witness.Metrics.IsWitness);
        await AssertRejectedAsync(witness.Service("shop").SendAsync(new Buy("tea")), ErrorCodes.NotReady, "witness");
        await AssertRejectedAsync(
            witness.Service("shop").QueryAsync(new CountOf("tea"), Protocol.Messages.ReadConsistency.Eventual), ErrorCodes.NotReady, "witness");
        await Assert.ThrowsAsync<NotReadyException>(() => witness.Service("shop").TakeAsync(1));

        await using DEngineClient client = cluster.ClientAt(3);
        Assert.Equal(1, await client.Service("shop").QueryAsync(new CountOf("tea"), Protocol.Messages.ReadConsistency.Eventual));
    }

    [Fact]
    public async Task A_leader_service_sends_no_command_after_its_term()
    {
        await using EngineCluster cluster = await StartAsync(3);
        EmbeddedEngine leader = await cluster.LeaderAsync();
        IServiceClient fenced = EmbeddedServiceChannel.ClientOf(leader.Parts.Gateway, "shop", json: null, fence: leader.Leader!.Term);
        await fenced.SendAsync(new Buy("tea"));
        await leader.TransferLeadershipAsync();
        await AssertRejectedAsync(fenced.SendAsync(new Buy("tea")), ErrorCodes.NoLeader, "leader service");
        Assert.Equal(1, await fenced.QueryAsync(new CountOf("tea")));
    }

    [Fact]
    public async Task With_authentication_a_caller_uses_what_its_role_grants_and_learns_nothing_else()
    {
        await using EngineCluster cluster = await StartAsync(1);
        await SecuredCluster.SecureAsync(cluster.Any);
        await using DEngineClient app = cluster.Connect("app"), stranger = cluster.Connect(user: null);
        foreach (string name in (string[])["shop", "bank"])
        {
            await AssertRejectedAsync(stranger.Service(name).SendAsync(new Buy("tea")), ErrorCodes.Unauthenticated, "Authentication is required");
            await AssertRejectedAsync(stranger.Service(name).QueryAsync(new CountOf("tea")), ErrorCodes.Unauthenticated, "Authentication is required");
            await AssertRejectedAsync(app.Service(name).SendAsync(new Buy("tea")), ErrorCodes.PermissionDenied, "the command \"Buy\"");
            await AssertRejectedAsync(app.Service(name).QueryAsync(new CountOf("tea")), ErrorCodes.PermissionDenied, "the query \"CountOf\"");
            await AssertRejectedAsync(app.Service(name).GetNewestPositionAsync(), ErrorCodes.PermissionDenied, "events");
        }

        StoreAuth auth = cluster.Any.Client.Auth;
        await auth.GrantServicePermissionAsync("narrow", "shop", ServiceAccess.Commands | ServiceAccess.Queries);
        await auth.GrantServicePermissionAsync("narrow", "shop", ServiceAccess.Events, "Wrapped");
        IServiceClient shop = app.Service("shop");
        Assert.Equal(new Receipt(1, "app"), await shop.SendAsync(new Buy("tea", Paper: 1)));
        Assert.Equal(new Receipt(2), await cluster.Any.Service("shop").SendAsync(new Buy("tea")));
        Assert.Equal(2, await shop.QueryAsync(new CountOf("tea")));
        ServiceEvent first = Assert.Single(await shop.TakeAsync(1));
        Assert.Equal("Wrapped", first.Name);

        Task waiting = shop.TakeAsync(1, first.Position);
        await auth.RevokeServicePermissionAsync("narrow", "shop", "Wrapped");
        await shop.SendAsync(new Buy("jam", Paper: 1));
        await Assert.ThrowsAsync<PermissionDeniedException>(() => waiting);
    }

    [Fact]
    public async Task A_callers_host_injects_the_service_by_its_name_with_generated_JSON()
    {
        await using EngineCluster cluster = await StartAsync(1);
        await using ServiceProvider provider = new ServiceCollection().AddDEngineServiceClient("shop", CallerJson.Default.Options)
            .AddDEngineClient($"{cluster.EndpointOf(1)},requestTimeout=60000").BuildServiceProvider();
        IServiceClient shop = provider.GetRequiredKeyedService<IServiceClient>("shop");
        Assert.Equal(new Receipt(1), await shop.SendAsync(new Buy("tea")));

        await using ServiceProvider lacking = new ServiceCollection().AddDEngineServiceClient("shop").BuildServiceProvider();
        var error = Assert.Throws<InvalidOperationException>(() => lacking.GetRequiredKeyedService<IServiceClient>("shop"));
        Assert.Contains("AddDEngineClient", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_embedded_caller_uses_the_JSON_options_of_the_service()
    {
        await using var cluster = new EngineCluster(1)
        {
            StateMachines = { ["shop"] = () => new Shop(json: new() { PropertyNamingPolicy = JsonNamingPolicy.KebabCaseUpper }) },
        };
        IServiceClient shop = (await cluster.StartNodeAsync(1)).Service("shop");
        Assert.Equal(new Receipt(1), await shop.SendAsync(new Buy("tea")));
        Assert.Equal(1, await shop.QueryAsync(new CountOf("tea")));
    }

    private sealed record Steal : ICommand<int>;

    [MessageName("Buy")]
    private sealed record OtherBuy(int Item) : ICommand<Receipt>;

    [JsonSerializable(typeof(Buy))]
    [JsonSerializable(typeof(Receipt))]
    private sealed partial class CallerJson : JsonSerializerContext;
}
