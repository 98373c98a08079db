using System.Text.Json;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Etcd.Support;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Etcd.Clients;

/// <summary>The commands of etcdctl that work on members and their data.</summary>
[Trait("Size", "Long")]
public sealed class EtcdctlAdminTests
{
    [FactWith("etcdctl")]
    public async Task Status_hashes_and_leadership_are_correct_before_and_after_a_kill()
    {
        using TestedCluster cluster = await TestedCluster.StartAsync(3);
        Etcdctl ctl = new(cluster.Addresses), atFirst = new(cluster.Addresses[0]);
        await CheckAsync();
        await cluster.RestartAsync(await cluster.KillLeaderAsync());
        await CheckAsync();

        async Task CheckAsync()
        {
            long revision = await ctl.PutAsync("key", "value");
            JsonElement[] members = [.. (await atFirst.JsonAsync("member list")).GetProperty("members").EnumerateArray()];
            Assert.Equal(cluster.Addresses.Select(address => $"http://{address}").Order(),
                members.Select(member => $"{member.GetProperty("clientURLs")[0]}").Order());
            Assert.Equal([true, true, true], Each(await atFirst.JsonAsync("endpoint health --cluster"), "health").Select(health => health.GetBoolean()));

            JsonElement[] hashes = Each(await ctl.JsonAsync($"endpoint hashkv --rev={revision}"), "HashKV");
            Assert.Equal(3, hashes.Length);
            Assert.Single(hashes.Select(hash => hash.GetProperty("hash").GetUInt32()).Distinct());

            string follower = await cluster.FollowerAddressAsync(), id = await new Etcdctl(follower).MemberIdAsync();
            Assert.EndsWith($" to {id}", await ctl.RunAsync($"move-leader {id}"), StringComparison.Ordinal);
            Assert.Equal(follower, cluster.Addresses[await cluster.LeaderAsync() - 1]);
            await ctl.PutAsync("key", "moved");
            await atFirst.RunAsync("endpoint health --cluster");
            JsonElement[] statuses = Each(await atFirst.JsonAsync("endpoint status --cluster"), "Status");
            Assert.Equal([id, id, id], statuses.Select(status => $"{status.GetProperty("leader").GetUInt64():x}"));
            Assert.Single(statuses.Select(status => status.GetProperty("header").GetProperty("cluster_id").GetUInt64()).Distinct());

            Assert.Equal(("", ""), (await ctl.RunAsync("alarm list"), await ctl.RunAsync("alarm disarm")));
            Assert.Equal(string.Join(' ', cluster.Addresses.Select(address => $"Finished defragmenting etcd member[{address}]")), await ctl.RunAsync("defrag"));
        }

        static JsonElement[] Each(JsonElement endpoints, string field) => [.. endpoints.EnumerateArray().Select(endpoint => endpoint.GetProperty(field))];
    }

    [FactWith("etcdctl")]
    public async Task A_member_is_added_promoted_moved_and_removed()
    {
        using RealCluster cluster = new(nodes: 4) { Founder = 1, LearnerStatus = "active" };
        cluster.Start(1);
        await cluster.PutAsync("key", "value");
        Etcdctl ctl = new(cluster.Addresses[0]);

        // Unlike etcd, DEngine adds and moves only a node that runs.
        Assert.Contains("no node is responding at", await ctl.FailAsync($"member add n2 --peer-urls=http://{cluster.Addresses[1]}"), StringComparison.Ordinal);
        foreach (int node in (int[])[2, 3])
        {
            cluster.Start(node);
            Assert.Matches($"^Member +{node} added", await ctl.RepeatAsync($"member add n{node} --learner --peer-urls=http://{cluster.Addresses[node - 1]}"));
            Assert.EndsWith("true", await ctl.RunAsync("member list"), StringComparison.Ordinal);
            await ctl.RepeatAsync($"member promote {node}");
            Assert.Equal("key value", await new Etcdctl(cluster.Addresses[node - 1]).RepeatAsync("get key"));
        }

        Assert.DoesNotContain("true", await ctl.RunAsync("member list"), StringComparison.Ordinal);
        await cluster[3].TerminateAsync();
        string config = cluster.Configure(3);
        await File.WriteAllTextAsync(
            $"{config}.toml", (await File.ReadAllTextAsync($"{config}.toml")).Replace(cluster.Addresses[2], cluster.Addresses[3], StringComparison.Ordinal));
        using RealNode moved = new(config);
        await ctl.RepeatAsync($"member update 3 --peer-urls=http://{cluster.Addresses[3]}");
        Assert.Contains($"http://{cluster.Addresses[3]}", await ctl.RunAsync("member list"), StringComparison.Ordinal);
        Assert.Equal("key value", await new Etcdctl(cluster.Addresses[3]).RepeatAsync("get key"));

        await ctl.RunAsync("member remove 3");
        Assert.Equal(
            [1, 2], (await ctl.JsonAsync("member list")).GetProperty("members").EnumerateArray().Select(member => member.GetProperty("ID").GetInt32()));
        Assert.Contains("member not found", await ctl.FailAsync("member remove 3"), StringComparison.Ordinal);
    }

    [FactWith("etcdctl")]
    public async Task A_saved_snapshot_restores_into_a_new_cluster()
    {
        using RealCluster old = await RealCluster.StartAsync(1), restored = new(nodes: 1);
        string file = restored.Configure(1) + ".snap";
        await new Etcdctl(old.Addresses).RunAsync($"snapshot save {file}");

        Session restore = await Session.Run("snapshot", "restore", file, "--data-dir", restored.DataOf(1));

        Assert.Equal((0, ""), (restore.ExitCode, restore.Error));
        restored.Start(1);
        await restored.LeaderAsync();
        Assert.Equal("first 1", await new Etcdctl(restored.Addresses).RunAsync("get first"));
    }

    /// <summary>Whether a check passes depends on the machine's speed. That no request fails does not.</summary>
    [TheoryWith("etcdctl")]
    [InlineData("perf", "Throughput")]
    [InlineData("datascale", "PASS: Approximate system memory used")]
    public async Task The_checks_run_without_errors_and_leave_no_keys(string check, string result)
    {
        using TestedCluster cluster = await TestedCluster.StartAsync(1);
        Etcdctl ctl = new(cluster.Addresses);

        using Tool run = ctl.Start($"check {check}");
        await run.EndAsync();

        Assert.True(run.Out.Contains(result, StringComparison.Ordinal) && !run.Out.Contains("ERROR", StringComparison.OrdinalIgnoreCase), $"{run}");
        Assert.Equal("", await ctl.RunAsync("get / --prefix"));
    }
}
