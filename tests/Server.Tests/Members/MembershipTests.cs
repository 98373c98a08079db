using System.Diagnostics;
using System.Text.Json;
using DEngine.Server.CommandLine;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Processes;
using Xunit.Abstractions;

namespace DEngine.Server.Tests.Members;

/// <summary>Membership changes that went wrong in other systems, run on real processes. Each test cites the original report.</summary>
public sealed class MembershipTests(ITestOutputHelper output)
{
    private const string Removed = "it was removed";

    /// <summary>kafka PR 17146, nats-server PR 7600.</summary>
    [Fact]
    public async Task A_removed_leader_hands_over_first_and_no_write_fails()
    {
        using RealCluster cluster = new(RealCluster.Quick);
        await StartAsync(cluster, 1, 2, 3);
        int leader = await cluster.LeaderAsync();
        await using DEngineClient client = Connect([cluster.Addresses[leader - 1], .. cluster.Addresses.Where((_, i) => i != leader - 1)]);

        int written = await RepeatDuringAsync(i => client.PutAsync($"key{i}", $"{i}").AsTask(), async () =>
        {
            await RunAdminCommandAsync(cluster, "remove", $"{leader}");
            await cluster.UntilLoggedAsync(leader, Removed);
        });

        Assert.Matches($"(?s)Leader → Follower.*{Removed}", cluster.LogOf(leader));
        for (int node = 1; node <= 3; node++) Assert.False(cluster[node].HasExited);
        await cluster[leader].KillAsync();
        Assert.Equal(Voters([.. Enumerable.Range(1, 3).Except([leader])]), await MembersAsync(cluster, (leader % 3) + 1));
        for (int i = 0; i < written; i++) Assert.Equal($"{i}", (await client.GetAsync($"key{i}"))?.ValueText);
    }

    /// <summary>Recovering from such a node would create a second cluster next to the healthy one.</summary>
    [Fact]
    public async Task A_removed_node_that_reaches_no_member_does_not_lead_to_the_advice_to_recover()
    {
        using RealCluster cluster = new(RealCluster.Quick);
        await StartAsync(cluster, 1, 2, 3);
        await RunAdminCommandAsync(cluster, "remove", "3");
        await cluster.UntilLoggedAsync(3, Removed);
        for (int node = 1; node <= 2; node++) await cluster[node].KillAsync();

        foreach (string command in (string[])["put a 1", "cluster"])
        {
            Session run = await Session.Run([.. command.Split(' '), "--endpoints", cluster.Addresses[2], "--timeout", "60"]);
            Assert.Contains("Node 3 is not a member", run.Out + run.Error, StringComparison.Ordinal);
            Assert.DoesNotContain("dengine recover", run.Out + run.Error, StringComparison.Ordinal);
        }
    }

    /// <summary>kafka PR 20859.</summary>
    [Fact]
    [Trait("Size", "Long")]
    public async Task A_removed_node_that_joins_by_itself_stays_out_until_an_operator_adds_it()
    {
        using RealCluster cluster = new(RealCluster.Quick, nodes: 2) { Founder = 1 };
        await StartAsync(cluster, 1, 2);
        await RunAdminCommandAsync(cluster, "promote", "2");
        await RunAdminCommandAsync(cluster, "remove", "2");
        for (int restart = 1; restart <= 5; restart++)
        {
            await cluster[2].KillAsync();
            if (restart == 5) Directory.Delete(cluster.DataOf(2), recursive: true);
            cluster.Start(2);
            await Waiting.UntilAsync(
                () => cluster[2].Output.Contains("has been removed", StringComparison.Ordinal) || cluster[2].Output.Contains(Removed, StringComparison.Ordinal),
                () => cluster[2].Output);
            Assert.Equal(Voters(1), await MembersAsync(cluster, 1));
        }

        await RunAdminCommandAsync(cluster, "join", "2", "--address", cluster.Addresses[1]);
        await cluster[2].UntilOutputContainsAsync("PROMOTED TO VOTER");
        Assert.Equal(Voters(1, 2), await MembersAsync(cluster, 1));
    }

    /// <summary>arcadedb 5275. A wiped voter counts only after <c>replace</c>, so that comes before the next wipe.</summary>
    [Fact]
    [Trait("Size", "Long")]
    public async Task Stopping_killing_or_wiping_a_node_does_not_change_the_member_list()
    {
        using RealCluster cluster = new(RealCluster.Quick);
        await StartAsync(cluster, 1, 2, 3);
        string all = Voters(1, 2, 3);
        for (int node = 1; node <= 3; node++)
        {
            int other = (node % 3) + 1;
            Assert.Equal(0, await cluster[node].TerminateAsync());
            Assert.Equal(all, await MembersAsync(cluster, other));
            await StartAsync(cluster, node);
            await cluster[node].KillAsync();
            Assert.Equal(all, await MembersAsync(cluster, other));

            Directory.Delete(cluster.DataOf(node), recursive: true);
            cluster.Start(node);
            await cluster[node].UntilOutputContainsAsync($"dengine replace {node}");
            Assert.Equal(all, (await MembersAsync(cluster, other)).Replace($"{node} replaced", $"{node} active", StringComparison.Ordinal));
            await RunAdminCommandAsync(cluster, "replace", $"{node}");
            Assert.Equal(all, await MembersAsync(cluster, node));
        }
    }

    /// <summary>tikv 4045.</summary>
    [Fact]
    [Trait("Size", "Long")]
    public async Task A_transfer_to_a_learner_during_its_promotion_finishes_and_reads_continue()
    {
        using RealCluster cluster = new(RealCluster.Quick) { Founder = 1 };
        await StartAsync(cluster, 1, 2);
        await RunAdminCommandAsync(cluster, "promote", "2");
        cluster.LearnerStatus = "active";
        await StartAsync(cluster, 3);
        Assert.EndsWith("3 no_vote", await MembersAsync(cluster, 1), StringComparison.Ordinal);
        await using DEngineClient client = Connect(cluster.Addresses);

        await RepeatDuringAsync(_ => client.GetAsync("key").AsTask(), async () =>
        {
            Stopwatch watch = Stopwatch.StartNew();
            Task promotion = RunAdminCommandAsync(cluster, "promote", "3");
            Session transfer = await cluster.Run("transfer", "3");
            output.WriteLine($"the transfer ended after {watch.ElapsedMilliseconds} ms: {transfer.Out}{transfer.Error}");
            await promotion;
            if (transfer.ExitCode != 0) await RunAdminCommandAsync(cluster, "transfer", "3");
        });

        await cluster.UntilLoggedAsync(3, "Became leader");
        Assert.Equal(Voters(1, 2, 3), await MembersAsync(cluster, 3));
    }

    /// <summary>etcd 6361.</summary>
    [Fact]
    [Trait("Size", "Long")]
    public async Task Nodes_that_join_a_restored_node_get_the_data_of_its_backup()
    {
        using RealCluster old = new(RealCluster.Quick, nodes: 1);
        await StartAsync(old, 1);
        for (int i = 0; i < 10; i++) await old.PutAsync($"key{i}", $"{i}");
        string backup = old.DataOf(1) + ".snap";
        await RunAdminCommandAsync(old, "snapshot", "save", backup);

        using RealCluster cluster = new(RealCluster.Quick) { Founder = 1 };
        Assert.Equal(0, (await Session.Run("snapshot", "restore", backup, "--config", cluster.Configure(1))).ExitCode);
        await StartAsync(cluster, 1, 2, 3);
        await RunAdminCommandAsync(cluster, "promote", "2", "3");

        using NodeInspector inspector = new(cluster);
        for (int node = 1; node <= 3; node++)
            Assert.Equal(Enumerable.Range(0, 10).ToDictionary(i => $"key{i}", i => $"{i}"), await inspector.ScanAsync(node, "key"));
        Assert.Null(await inspector.FindDifferenceAsync());
    }

    private static DEngineClient Connect(IReadOnlyList<string> endpoints) =>
        new(new DEngineClientOptions { Endpoints = endpoints, RequestTimeout = RealCluster.WaitLimit });

    private static string Voters(params int[] nodes) => string.Join(", ", nodes.Select(node => $"{node} active"));

    private static async Task StartAsync(RealCluster cluster, params int[] nodes)
    {
        using NodeInspector inspector = new(cluster);
        foreach (int node in nodes) cluster.Start(node);
        foreach (int node in nodes) await inspector.ReadyAsync(node);
    }

    /// <summary>Retries an admin request while its outcome is unknown, because a busy machine may take longer than a node waits.</summary>
    private static async Task RunAdminCommandAsync(RealCluster cluster, params string[] arguments)
    {
        DateTime deadline = DateTime.UtcNow + RealCluster.WaitLimit;
        Session response;
        do response = await cluster.Run(arguments);
        while (response.ExitCode == ExitCode.Unreachable && DateTime.UtcNow < deadline);
        Assert.True(response.ExitCode == 0, $"{string.Join(' ', arguments)}: {response.Error}");
    }

    /// <summary>Returns the members as a node sees them once it is up to date.</summary>
    private static async Task<string> MembersAsync(RealCluster cluster, int node)
    {
        using NodeInspector inspector = new(cluster);
        await inspector.ReadyAsync(node);
        using JsonDocument shown = JsonDocument.Parse((await Session.Run("cluster", "--json", "--endpoints", cluster.Addresses[node - 1])).Out);
        return string.Join(", ", shown.RootElement.GetProperty("members").EnumerateArray().Select(m => $"{m.GetProperty("id")} {m.GetProperty("status")}"));
    }

    /// <summary>
    /// Sends up to 100 requests a second before, during and after a change, and returns their count. The longest latency is printed, not checked.
    /// </summary>
    private async Task<int> RepeatDuringAsync(Func<int, Task> request, Func<Task> change)
    {
        await request(0);
        Task changing = Task.Run(change);
        int count = 1;
        long longest = 0;
        for (int after = 0; after < 10; after += changing.IsCompleted ? 1 : 0)
        {
            Task pace = Task.Delay(10);
            Stopwatch watch = Stopwatch.StartNew();
            await request(count++);
            longest = Math.Max(longest, watch.ElapsedMilliseconds);
            await pace;
        }

        await changing;
        output.WriteLine($"the longest of {count} requests took {longest} ms");
        return count;
    }
}
