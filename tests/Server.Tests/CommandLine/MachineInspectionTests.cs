using System.Buffers;
using System.Collections.Immutable;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using System.Text.RegularExpressions;
using DEngine.Configuration;
using DEngine.Core.StateMachine;
using DEngine.Server.Tests.Access;

namespace DEngine.Server.Tests.CommandLine;

/// <summary><c>dengine machine show</c>, <c>log</c>, <c>call</c> and the admin requests about handlers, at embedded nodes.</summary>
public sealed class MachineInspectionTests
{
    private const string Escape = "\u001b[2J";

    [Fact]
    public async Task Reusing_an_idempotency_key_reports_that_the_first_command_was_applied()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(1, Application());
        await RunAsync(cluster.Endpoints[0], 0, "call", "shop", "Order", """{"item":"tea","seconds":3600}""", "--idempotency-key", "first");
        Session reused = await MachineAsync(cluster.Endpoints[0], "call", "shop", "Order", """{"item":"jam","seconds":3600}""", "--idempotency-key", "first");
        Assert.Contains("first command was applied", reused.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("Nothing was", reused.Error, StringComparison.OrdinalIgnoreCase);
    }

    [Fact]
    public async Task An_operator_calls_a_service_and_sees_its_state_timers_events_and_commands()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(1, Application());
        string node = cluster.Endpoints[0];
        Assert.Equal("1", await RunAsync(node, 0, "call", "shop", "Order", """{"item":"tea","seconds":3600}""", "--idempotency-key", "first"));
        Assert.Equal("1", await RunAsync(node, 0, "call", "shop", "Order", """{"item":"tea","seconds":3600}""", "--idempotency-key", "first"));
        Session piped = await Session.RunWith(["machine", "call", "shop", "Order", "-"], node, input: """{"item":"milk","seconds":0}"""u8.ToArray());
        Assert.Equal((0, "2"), (piped.ExitCode, piped.Out.Trim()));
        await Waiting.UntilAsync(async () => await RunAsync(node, 0, "call", "shop", "Count") == "1");
        Session thrown = await MachineAsync(node, "call", "shop", "Order", """{"item":"","seconds":0}""");
        Assert.Equal(1, thrown.ExitCode);
        Assert.Contains("Nobody sells that", thrown.Error, StringComparison.Ordinal);

        string shown = await RunAsync(node, 0, "show", "shop");
        Assert.Contains("shop: version 1", shown, StringComparison.Ordinal);
        Assert.Contains("""  {"Items":["tea"]}""", shown, StringComparison.Ordinal);
        Assert.Matches("""timers: 1 pending\s+tea  in (59m \d+s|1h 0m)  Expire {"Item":"tea"}""", shown);
        Assert.Matches(@"events: 2, from 1-\w{16} to 2-\w{16}", shown);
        Assert.Equal("tea", JsonElement.Parse(await RunAsync(node, 0, "show", "shop", "--json")).GetProperty("state").GetProperty("Items")[0].GetString());

        string[] log = (await RunAsync(node, 0, "log", "shop")).Split(Environment.NewLine);
        Assert.Equal(5, log.Length);
        Assert.Matches("""^\d+  20\d\d-\S+Z  -  Order {"Item":"tea","Seconds":3600}  \(key first\)  -> 1$""", log[0]);
        Assert.EndsWith("""(timer milk)  Expire {"Item":"milk"}  -> done""", log[3], StringComparison.Ordinal);
        Assert.EndsWith("-> failed: InvalidOperationException: Nobody sells that.", log[4], StringComparison.Ordinal);
        Assert.Equal(log[4], await RunAsync(node, 0, "log", "shop", "--limit", "1"));

        Assert.Contains("Available: [bytes, notes, shop]", (await MachineAsync(node, "show", "shoe")).Error, StringComparison.Ordinal);
        Assert.Equal(2, (await MachineAsync(node, "call", "..", "put", """{"key":"k","value":"v"}""")).ExitCode);

        await cluster[1].StateMachine<Notes>().ProposeAsync("hello");
        string wal = (await Session.Run("wal", "inspect", Path.Combine(cluster[1].Options.Cluster.DbRootDir, "1"))).Out;
        Assert.Contains("""a remote call of Order for shop: {"Item":"tea","Seconds":3600}""", wal, StringComparison.Ordinal);
        Assert.Contains("fires the next timer of shop", wal, StringComparison.Ordinal);
        Assert.Contains("a command for notes: \"hello\"", wal, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_large_state_is_truncated_unless_all_of_it_is_requested_and_many_timers_are_counted()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(1, Application());
        string node = cluster.Endpoints[0];
        await cluster[1].Service("shop").SendAsync(new Fill(20_000));

        Session screen = await Session.RunWith(["machine", "show", "shop"], node, isScreen: true);
        Assert.InRange(screen.Out.Length, 2000, 4000);
        Assert.Contains("dengine machine show shop --state", screen.Out, StringComparison.Ordinal);
        Assert.Contains("timers: 20000 pending; showing the first 10", screen.Out, StringComparison.Ordinal);
        JsonElement response = JsonElement.Parse(await RunAsync(node, 0, "show", "shop", "--json", "--timers", "3"));
        Assert.Equal((true, 3), (response.GetProperty("state_is_cut").GetBoolean(), response.GetProperty("timers").GetArrayLength()));

        JsonElement items = JsonElement.Parse(await RunAsync(node, 0, "show", "shop", "--state")).GetProperty("Items");
        Assert.Equal(Enumerable.Range(0, 20_000).Select(Fill.ItemOf), items.EnumerateArray().Select(item => item.GetString()));
    }

    [Fact]
    public async Task A_written_state_is_as_of_one_entry_and_commands_continue_while_its_reader_stalls()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(1, Application());
        IServiceClient shop = cluster[1].Service("shop");
        await shop.SendAsync(new Fill(10_000));
        Pipe pipe = new(new(pauseWriterThreshold: 1, resumeWriterThreshold: 1));
        Task writing = cluster[1].WriteStateAsync("shop", pipe.Writer.AsStream());
        ReadResult first = await pipe.Reader.ReadAsync();
        Assert.InRange(first.Buffer.Length, 1, 64 << 10);

        Assert.Equal(10_001, await shop.SendAsync(new Order("late", 3600)));
        pipe.Reader.AdvanceTo(first.Buffer.Start);
        Task<JsonDocument> reading = JsonDocument.ParseAsync(pipe.Reader.AsStream());
        await writing;
        await pipe.Writer.CompleteAsync();
        using JsonDocument state = await reading;
        Assert.Equal(10_000, state.RootElement.GetProperty("Items").GetArrayLength());
    }

    [Fact]
    public async Task Control_characters_in_user_text_are_escaped()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(1, Application());
        await cluster[1].Service("shop").SendAsync(new Order($"{Escape}\nforged", 3600), $"{Escape}\nforged");
        await Assert.ThrowsAsync<ApplyFailedException>(async () => await cluster[1].StateMachine<Notes>().ProposeAsync($"!{Escape}\nforged"));
        foreach (string[] words in (string[][])[["show", "shop"], ["log", "shop"], ["log", "notes"]])
        {
            string printed = (await Session.RunWith(["machine", .. words], cluster.Endpoints[0], isScreen: true)).Out;
            Assert.Contains("forged", printed, StringComparison.Ordinal);
            Assert.DoesNotContain("\nforged", printed, StringComparison.Ordinal);
            Assert.DoesNotContain('\u001b', printed);
        }
    }

    [Fact]
    public async Task The_log_of_a_halted_state_machine_ends_with_the_command_that_halted_it()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(1, Application());
        string node = cluster.Endpoints[0];
        await cluster[1].StateMachine<Notes>().ProposeAsync("a");
        await Assert.ThrowsAsync<UnknownOutcomeException>(async () => await cluster[1].StateMachine<Notes>().ProposeAsync("poison"));

        string last = (await RunAsync(node, 1, "log", "notes")).Split(Environment.NewLine)[^1];
        Assert.Matches("\"poison\"  -> halted: .*OutOfMemoryException", last);
        Assert.Matches("where it has halted:\\s+\"a\"", await RunAsync(node, 1, "show", "notes"));

        await Waiting.UntilAsync(async () => (await MachineAsync(node, "skip", "notes", last.Split(' ')[0])).ExitCode == 0);
        await Waiting.UntilAsync(async () => (await MachineAsync(node, "log", "notes")).ExitCode == 0);
        Assert.Matches("^[^\n]*\"a\"  -> \"a\"\\s+[^\n]*\"poison\"  -> skipped$", await RunAsync(node, 0, "log", "notes"));
    }

    [Fact]
    public async Task A_custom_state_machine_shows_its_commands_as_bytes_and_no_state()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(1, Application());
        string node = cluster.Endpoints[0];
        await cluster[1].StateMachine<Echo>().ProposeBytesAsync(new byte[] { 0xFF, 1 });
        Assert.EndsWith("0xff01  -> 0xff01", await RunAsync(node, 0, "log", "bytes"), StringComparison.Ordinal);
        Assert.Contains("only the application can read its state", await RunAsync(node, 0, "show", "bytes"), StringComparison.Ordinal);
        Assert.Equal("", await RunAsync(node, 2, "show", "bytes", "--state"));
    }

    [Fact]
    public async Task A_follower_shows_a_handler_failure_on_the_leader_and_the_suggested_command_works()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(3, Application(hasMailer: true));
        string follower = cluster.Endpoints[(int)(await cluster.WaitForLeaderAsync()).NodeId % 3];
        await RunAsync(follower, 0, "call", "shop", "Order", """{"item":"glass","seconds":3600}""");
        await RunAsync(follower, 0, "call", "shop", "Order", """{"item":"tea","seconds":3600}""");

        string shown = await UntilShownAsync(follower, "failed: IOException: The glass is broken.");
        Assert.Matches("""Mailer:Ordered: 2 pending, at event 1-\w{16} {"Item":"glass"}""", shown);
        Assert.Contains("continues without event 1-", await RunAsync(follower, 0, AdviceIn(shown)), StringComparison.Ordinal);
        await UntilShownAsync(follower, "Mailer:Ordered: no event pending");
        Assert.Contains("is already past", await RunAsync(follower, 0, AdviceIn(shown)), StringComparison.Ordinal);
        Assert.Equal(2, (await MachineAsync(follower, "skip-event", "shop", "Mailer", "soon")).ExitCode);
    }

    [Fact]
    public async Task A_node_without_a_majority_shows_its_local_state_and_warns_that_it_may_be_behind()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(2, Application());
        EmbeddedEngine leader = await cluster.WaitForLeaderAsync();
        await leader.Service("shop").SendAsync(new Order("tea", 3600));
        await cluster.StopNodeAsync(3 - leader.NodeId);
        Assert.Matches("""may be behind\):\s+{"Items":\["tea"]}""", await RunAsync(cluster.Endpoints[(int)leader.NodeId - 1], 0, "show", "shop"));
    }

    [Fact]
    public async Task A_handler_that_the_application_has_dropped_is_shown_and_can_be_removed()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(1, Application(hasMailer: true));
        string node = cluster.Endpoints[0];
        await cluster[1].Service("shop").SendAsync(new Order("glass", 3600));
        await cluster.StartNodeAsync(1, Application());

        string[] advice = AdviceIn(await UntilShownAsync(node, "the application has not registered this handler"));
        await RunAsync(node, 0, advice);
        Assert.Contains("handlers: none", await RunAsync(node, 0, "show", "shop"), StringComparison.Ordinal);
        await RunAsync(node, 1, advice);
    }

    [Fact]
    public async Task A_call_whose_response_is_lost_is_retried_at_another_endpoint_and_applied_once()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(1, Application());
        using TcpListener proxy = new(IPAddress.Loopback, 0);
        proxy.Start();
        using CancellationTokenSource end = new();
        Task losing = LoseResponsesAsync(proxy, IPEndPoint.Parse(cluster.Endpoints[0]), end.Token);
        string[] call = ["call", "shop", "Order", """{"item":"tea","seconds":3600}"""];

        Assert.Equal("1", await RunAsync($"{proxy.LocalEndpoint},{cluster.Endpoints[0]}", 0, call));
        Assert.Equal(2, (await cluster[1].GetRecentCommandsAsync("shop")).Count);

        // With no other endpoint, the message gives the idempotency key for a manual retry.
        Session lost = await MachineAsync($"{proxy.LocalEndpoint}", [.. call, "--timeout", "3"]);
        Assert.Equal(3, lost.ExitCode);
        string key = Regex.Match(lost.Error, @"--idempotency-key '(\w+)'").Groups[1].Value;
        Assert.Equal("2", await RunAsync(cluster.Endpoints[0], 0, [.. call, "--idempotency-key", key]));
        await end.CancelAsync();
        await losing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
    }

    [Fact]
    public async Task With_authentication_showing_a_service_requires_the_permission_to_inspect_it()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(1, Application());
        (string node, StoreAuth auth) = (cluster.Endpoints[0], cluster[1].Client.Auth);
        await auth.AddUserAsync("root", SecuredNode.PasswordOf("root"));
        await auth.GrantRoleAsync("root", "root");
        await SecuredNode.AddUserAsync(auth, "buyer");
        await SecuredNode.AddUserAsync(auth, "auditor");
        await auth.GrantServicePermissionAsync("buyer", "shop", ServiceAccess.Commands | ServiceAccess.Queries | ServiceAccess.Events);
        await auth.GrantServicePermissionAsync("auditor", "shop", ServiceAccess.Inspect);
        await auth.EnableAsync();
        await RunAsync(node, 0, ["call", "shop", "Order", """{"item":"secret","seconds":3600}""", .. As("buyer")]);

        foreach (string[] words in (string[][])[["show", "shop"], ["show", "shop", "--state"], ["log", "shop"]])
        {
            Assert.Equal("", await RunAsync(node, 2, words));
            Assert.Equal("", await RunAsync(node, 2, [.. words, .. As("buyer")]));
            Assert.Contains("secret", await RunAsync(node, 0, [.. words, .. As("auditor")]), StringComparison.Ordinal);
        }

        Assert.Contains("  buyer  Order ", await RunAsync(node, 0, ["log", "shop", .. As("root")]), StringComparison.Ordinal);
        await RunAsync(node, 2, ["show", "notes", .. As("auditor")]);
        await RunAsync(node, 2, ["remove-handler", "shop", "Mailer", .. As("auditor")]);

        static string[] As(string user) => ["--user", $"{user}:{SecuredNode.PasswordOf(user)}"];
    }

    [Fact]
    public async Task Without_the_HTTP_API_the_error_explains_how_to_enable_it()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(1, new EngineServices { StateMachines = { ["shop"] = () => new Shop() } });
        foreach (string[] words in (string[][])[["show", "shop"], ["show", "shop", "--state"], ["log", "shop"], ["call", "shop", "Count"]])
            Assert.Contains("AddDEngineHttpApi()", (await MachineAsync(cluster.Endpoints[0], words)).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_monitoring_port_shows_no_state()
    {
        int port = FreePorts.Take(1)[0];
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(
            1, Application(), options => options.Monitoring = new MonitoringOptions { PrometheusEnabled = true, PrometheusPort = port });
        foreach (string[] words in (string[][])[["show", "shop"], ["show", "shop", "--state"], ["log", "shop"]])
            Assert.Matches(@"path /machines/\S* not found", (await MachineAsync($"127.0.0.1:{port}", words)).Error);
    }

    private static Task<Session> MachineAsync(string endpoints, params string[] words) => Session.RunWith(["machine", .. words], endpoints);

    private static async Task<string> RunAsync(string endpoints, int exitCode, params string[] words)
    {
        Session session = await MachineAsync(endpoints, [.. words, "--timeout", "60"]);
        Assert.True(session.ExitCode == exitCode, session.ToString());
        return session.Out.Trim();
    }

    private static async Task<string> UntilShownAsync(string node, string text)
    {
        string shown = "";
        await Waiting.UntilAsync(async () => (shown = (await MachineAsync(node, "show", "shop")).Out).Contains(text, StringComparison.Ordinal));
        return shown;
    }

    private static string[] AdviceIn(string shown) => Regex.Match(shown, @"dengine machine ([^\r\n]+)").Groups[1].Value.Split(' ');

    /// <summary>Forwards requests to a node, and closes the connection when the response to a POST arrives.</summary>
    private static async Task LoseResponsesAsync(TcpListener proxy, IPEndPoint node, CancellationToken cancellationToken)
    {
        while (true) _ = RelayAsync(await proxy.AcceptTcpClientAsync(cancellationToken));

        async Task RelayAsync(TcpClient client)
        {
            using TcpClient caller = client, server = new();
            await server.ConnectAsync(node, cancellationToken);
            bool isPost = false;
            await Task.WhenAny(
                PumpAsync(caller, server, bytes => (isPost |= bytes.Span.StartsWith("POST"u8)) || true),
                PumpAsync(server, caller, _ => !isPost));
        }

        async Task PumpAsync(TcpClient from, TcpClient to, Func<ReadOnlyMemory<byte>, bool> mayPass)
        {
            byte[] buffer = new byte[4096];
            for (int count; (count = await from.GetStream().ReadAsync(buffer, cancellationToken)) > 0 && mayPass(buffer.AsMemory(0, count));)
                await to.GetStream().WriteAsync(buffer.AsMemory(0, count), cancellationToken);
        }
    }

    private static EngineServices Application(bool hasMailer = false)
    {
        EngineServices services = new() { StateMachines = { ["shop"] = () => new Shop(), ["notes"] = () => new Notes(), ["bytes"] = () => new Echo() } };
        if (hasMailer)
        {
            services.Events["shop"] = new StoredEventOptions().AddHandler<Ordered>(
                "Mailer", (ordered, _, _) => ordered.Item == "glass" ? throw new IOException("The glass is broken.") : Task.CompletedTask);
        }

        return services.WithHttpApi();
    }

    private sealed record Basket(ImmutableList<string> Items);

    private sealed record Order(string Item, int Seconds) : ICommand<int>;

    private sealed record Fill(int Items) : ICommand<int>
    {
        public static string ItemOf(int number) => $"item number {number}";
    }

    private sealed record Expire(string Item);

    private sealed record Count : IQuery<int>;

    private sealed record Ordered(string Item) : IEvent;

    private sealed class Shop : ReplicatedService<Basket>
    {
        public Shop()
            : base(new Basket([]))
        {
            AddCommand<Order, int>((basket, order, context) =>
            {
                if (order.Item.Length == 0) throw new InvalidOperationException("Nobody sells that.");
                context.Schedule(order.Item, TimeSpan.FromSeconds(order.Seconds), new Expire(order.Item));
                context.Emit(new Ordered(order.Item));
                return (new Basket(basket.Items.Add(order.Item)), basket.Items.Count + 1);
            }).Expose();
            AddCommand<Fill, int>((_, fill, context) =>
            {
                ImmutableList<string> items = [.. Enumerable.Range(0, fill.Items).Select(Fill.ItemOf)];
                foreach (string item in items) context.Schedule(item, TimeSpan.FromHours(1), new Expire(item));
                return (new Basket(items), items.Count);
            });
            AddTimer<Expire>((basket, expire, _) => new Basket(basket.Items.Remove(expire.Item)));
            AddQuery<Count, int>((basket, _) => basket.Items.Count).Expose();
        }
    }

    private sealed class Notes() : JsonStateMachine<string, string, string>("", version: 1)
    {
        protected override (string, string) Apply(string notes, string text, ApplyContext context) => text switch
        {
            "poison" => (notes, text.PadLeft(int.MaxValue)),
            ['!', ..] => throw new InvalidOperationException(text),
            _ => (notes + text, notes + text),
        };
    }

    private sealed class Echo : IStateMachine, IStateCapture, IStateRestore
    {
        public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply) => reply.Write(command);

        public void Publish(long appliedIndex)
        {
        }

        public IStateCapture Capture() => this;

        public IStateRestore BeginRestore() => this;

        public void Restore(IStateRestore restore, long appliedIndex)
        {
        }

        public bool WriteNext(IBufferWriter<byte> output) => false;

        public void Read(ReadOnlySpan<byte> piece)
        {
        }

        public void Dispose()
        {
        }
    }
}
