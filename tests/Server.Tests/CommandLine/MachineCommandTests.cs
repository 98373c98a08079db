using System.Net;
using System.Text.Json;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Messages;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.CommandLine;

/// <summary><c>dengine machine</c> and its routes, at embedded nodes that have opted in to the HTTP API.</summary>
public sealed class MachineCommandTests
{
    [Fact]
    public async Task An_operator_raises_a_version_skips_a_command_and_adopts_a_state()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(3, Release(1));
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri($"http://{cluster.Endpoints[0]}") };
        await ProposeAsync("a");
        Assert.Contains("notes: version 1", await RunAsync(0, "list"), StringComparison.Ordinal);

        await cluster.StartNodeAsync(2, Release(2));
        await UntilListedAsync("node 2 has version 2");
        using (HttpResponseMessage early = await http.PostAsync(new Uri("/machines/raise", UriKind.Relative), new StringContent("""{"name":"notes"}""")))
            Assert.Equal(HttpStatusCode.Conflict, early.StatusCode);
        foreach (uint node in new uint[] { 1, 3 })
        {
            await cluster.StartNodeAsync(node, Release(2));
            await UntilListedAsync($"node {node} has version 2");
        }

        await cluster.WaitForLeaderAsync();
        Assert.Equal("notes is at version 2", await RunAsync(0, "raise", "notes"));
        Session misspelt = await MachineAsync("raise", "ntoes");
        Assert.NotEqual(0, misspelt.ExitCode);
        Assert.Contains("no state machine", misspelt.Error, StringComparison.Ordinal);

        await Assert.ThrowsAsync<UnknownOutcomeException>(() => ProposeAsync("poison"));
        foreach (int node in new[] { 1, 2, 3 }) await UntilListedAsync($"node {node} has version 2, halted");
        using JsonDocument listed = JsonDocument.Parse(await http.GetStringAsync(new Uri("/machines", UriKind.Relative)));
        long entry = listed.RootElement.GetProperty("machines")[0].GetProperty("members")[0].GetProperty("halted_at").GetInt64();
        Assert.Contains($"dengine machine skip notes {entry}", await RunAsync(1, "list"), StringComparison.Ordinal);
        Assert.Equal($"notes continues without entry {entry}", await RunAsync(0, "skip", "notes", $"{entry}"));
        await UntilNoneIsHaltedAsync();
        Assert.Equal("ab", await ProposeAsync("b"));

        await ProposeAsync("random");
        await RealCluster.UntilAsync(() => Task.FromResult(cluster.Running.All(engine => engine.Metrics.HaltedStateMachines == 1)));
        Assert.Contains("replicas differ", await RunAsync(1, "list"), StringComparison.Ordinal);
        string chosen = cluster[2].StateMachine<Notes>().Local.State;
        Assert.Equal("notes continues with the state of node 2", await RunAsync(0, "adopt", "notes", "2"));
        await UntilNoneIsHaltedAsync();
        await ProposeAsync("c");
        foreach (EmbeddedEngine engine in cluster.Running)
            Assert.Equal($"{chosen}c", await engine.StateMachine<Notes>().ReadAsync(ReadConsistency.Linearizable, notes => notes.State));

        Task<Session> MachineAsync(params string[] words) => Session.Run(["machine", .. words, "--endpoints", cluster.Endpoints[0]]);

        async Task<string> RunAsync(int exitCode, params string[] words)
        {
            Session session = await MachineAsync(words);
            Assert.True(session.ExitCode == exitCode, session.ToString());
            return session.Out.Trim();
        }

        Task UntilListedAsync(string text) => RealCluster.UntilAsync(async () => (await MachineAsync("list")).Out.Contains(text, StringComparison.Ordinal));

        Task UntilNoneIsHaltedAsync() => RealCluster.UntilAsync(async () =>
            cluster.Running.All(engine => engine.Metrics.HaltedStateMachines == 0) && (await MachineAsync("list")).ExitCode == 0);

        async Task<string> ProposeAsync(string text) => await cluster[1].StateMachine<Notes>().ProposeAsync(text);
    }

    [Theory]
    [InlineData("--json=false")]
    [InlineData("--json")]
    public async Task A_raise_that_halts_the_state_machine_is_exit_code_1(string form)
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(1, Release(1));
        await cluster[1].StateMachine<Notes>().ProposeAsync("a");
        await cluster.StartNodeAsync(1, Release(Notes.Unraisable));
        await cluster.WaitForLeaderAsync();

        Session raised = await Session.Run("machine", "raise", "notes", form, "--endpoints", cluster.Endpoints[0], "--timeout", "60");

        Assert.True(raised.ExitCode == 1, raised.ToString());
        Assert.Contains("OnVersionRaised has failed", raised.Error, StringComparison.Ordinal);
    }

    private static EngineServices Release(int version) => new EngineServices { StateMachines = { ["notes"] = () => new Notes(version) } }.WithHttpApi();

    private sealed class Notes(int version) : JsonStateMachine<string, string, string>("", version)
    {
        public const int Unraisable = 3;

        protected override string OnVersionRaised(string notes, int previousVersion, ApplyContext context) =>
            context.Version == Unraisable ? throw new InvalidOperationException("the notes do not fit") : notes;

        protected override (string, string) Apply(string notes, string text, ApplyContext context) => text switch
        {
            "poison" => (notes, text.PadLeft(int.MaxValue)),
            "random" => (Guid.NewGuid().ToString(), ""),
            _ => (notes + text, notes + text),
        };
    }
}
