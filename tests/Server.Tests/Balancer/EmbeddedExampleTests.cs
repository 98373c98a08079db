using System.Diagnostics;
using Xunit.Abstractions;

namespace DEngine.Server.Tests.Balancer;

/// <summary>Outages are printed but not asserted on, because they depend on the machine's other load.</summary>
public sealed class EmbeddedExampleTests(ITestOutputHelper output) : IDisposable
{
    private readonly EmbeddedExample _example = new();
    private readonly List<string> _acknowledged = [];
    private int _sent;

    public void Dispose() => _example.Dispose();

    [Fact]
    public async Task Each_port_returns_the_responses_that_the_guide_shows()
    {
        await _example.StartAsync(1, 2, 3);
        await _example.UntilAsync("a write", async () => await _example.PutAsync(8081, "users/1", "alice") == (200, "{}"));
        await _example.UntilAsync("one primary and two replicas", async () =>
        {
            List<(int, int)> roles = [];
            for (int port = 10001; port <= 10003; port++)
                roles.Add(((await _example.GetAsync(port, "/primary")).Status, (await _example.GetAsync(port, "/replica")).Status));
            return roles.Order().SequenceEqual([(200, 503), (503, 200), (503, 200)]);
        });

        Assert.Equal((200, """{"value":"alice"}"""), await _example.GetAsync(8082, "/kv/users/1"));
        Assert.Equal((200, """{"value":"alice"}"""), await _example.GetAsync(8082, "/kv/users%2F1"));
        Assert.Equal(404, (await _example.GetAsync(8082, "/kv/users%252F1")).Status);
        Assert.Equal(404, (await _example.GetAsync(8082, "/metrics")).Status);
        Assert.Equal(200, (await _example.GetAsync(9082, "/cluster")).Status);
        Assert.Equal((404, """{"error":"key_not_found"}"""), await _example.GetAsync(8083, "/kv/missing"));
        Assert.Equal(400, (await _example.PutAsync(8081, "", "alice")).Status);
        Assert.Equal(400, (await _example.PutAsync(8081, "users/1", null)).Status);
        Assert.Equal(404, (await _example.PutAsync(10001, "users/1", "bob")).Status);
        Assert.Matches("""dengine_loop_lag_seconds_total\{node_id="2"\} \d+\.\d+""", (await _example.GetAsync(9182, "/metrics")).Body);
    }

    [HAProxyFact]
    [Trait("Size", "Long")]
    public async Task Behind_HAProxy_no_acknowledged_write_is_lost_by_a_kill_of_the_leader_or_a_rolling_restart()
    {
        await _example.StartAsync(1, 2, 3);
        _example.StartBalancer();
        await WriteDuringAsync("start", () => Task.Delay(500));
        int killed = await _example.LeaderAsync();
        await WriteDuringAsync("kill of the leader", _example[killed].KillAsync);
        await _example.StartAsync(killed);
        await WriteDuringAsync("rolling restart", async () =>
        {
            for (int node = 1; node <= 3; node++)
            {
                // The balancer needs a health check to learn that the previous node is back.
                await Task.Delay(500);
                Assert.Equal(0, await _example[node].TerminateAsync());
                await _example.StartAsync(node);
            }
        });

        await Parallel.ForEachAsync(_acknowledged, async (key, _) =>
        {
            (int Status, string Body) read = default;
            await _example.UntilAsync("a read", async () => (read = await _example.GetAsync(EmbeddedExample.BalancerPort, $"/kv/{key}")).Status is 200 or 404);
            Assert.Equal((200, $$"""{"value":"{{key}}"}"""), read);
        });
    }

    /// <summary>Writes up to 200 times a second, from before the fault until 20 writes after it have succeeded.</summary>
    private async Task WriteDuringAsync(string name, Func<Task> fault)
    {
        Task running = Task.Run(async () =>
        {
            await Task.Delay(100);
            await fault();
        });
        List<int> failures = [];
        List<long> outages = [];
        for (int after = 0; after < 20; after += running.IsCompleted ? 1 : 0)
        {
            Task pace = Task.Delay(5);
            Stopwatch outage = Stopwatch.StartNew();
            await _example.UntilAsync($"a write during the {name}", async () =>
            {
                string key = $"key{_sent++}";
                (int status, _) = await _example.PutAsync(EmbeddedExample.BalancerPort, key, key);
                if (status == 200) _acknowledged.Add(key);
                else failures.Add(status);
                return status == 200;
            });
            outages.Add(outage.ElapsedMilliseconds);
            await pace;
        }

        await running;
        output.WriteLine($"{name}: longest outage {outages.Max()} ms; {outages.Count} writes, {failures.Count} failed {string.Join(' ', failures.Distinct())}");
    }
}
