using System.Text.Json;
using DEngine.Server.Tests.CommandLine;

namespace DEngine.Server.Tests.Processes;

/// <summary>
/// Real nodes, one of which is down while an operator accepts a data loss with <c>accept-loss</c> (invariant Y7, docs/operating/recovery.md).
/// </summary>
[Trait("Size", "Long")]
public sealed class AcceptedLossTests
{
    [Fact]
    public async Task A_node_that_returns_with_discarded_entries_keeps_them_and_logs_what_to_do()
    {
        using RealCluster cluster = new(RealCluster.Quick);
        for (int node = 1; node <= 3; node++) cluster.Start(node);
        while (await cluster.LeaderAsync() != 1) await cluster.Run("transfer", "1");
        await cluster.PutAsync("before", "1");
        await cluster[2].KillAsync();
        await cluster.PutAsync("precious", new string('p', 3000));
        await cluster[3].KillAsync();
        await cluster[1].KillAsync();

        string newest = Directory.GetFiles(cluster.DataOf(1), "wal-*.log").Order(StringComparer.Ordinal).Last();
        byte[] bytes = await File.ReadAllBytesAsync(newest);
        using (FileStream file = File.OpenWrite(newest)) file.SetLength(Array.FindLastIndex(bytes, value => value != 0) - 1000);
        cluster.Start(1);
        cluster.Start(2);
        await cluster.UntilLoggedAsync(1, "a snapshot that it depends on, is corrupted or missing");
        await cluster.UntilLoggedAsync(1, "dengine accept-loss");
        Session rejected = await Session.Run("accept-loss", "--yes", "--endpoints", cluster.Addresses[0]);
        Assert.Equal(1, rejected.ExitCode);
        Assert.Contains("node 3 has not responded since this node started", rejected.Error, StringComparison.Ordinal);
        Session accepted = await Session.Run("accept-loss", "--yes", "--give-up", "3", "--wait", "--endpoints", cluster.Addresses[0]);
        Assert.Equal((0, ""), (accepted.ExitCode, accepted.Error));
        await cluster.LeaderAsync();
        await cluster.PutAsync("after", "2");

        cluster.Start(3);
        await cluster.UntilLoggedAsync(3, "that the cluster discarded when a data loss was accepted");
        Assert.Contains("dengine replace 3", cluster.LogOf(3), StringComparison.Ordinal);
        Assert.NotEqual(0, (await Session.Run("get", "before", "--endpoints", cluster.Addresses[2], "--timeout", "3")).ExitCode);
        await cluster.PutAsync("after", "3");
        Assert.Equal(0, await cluster[3].TerminateAsync());

        string backup = cluster.DataOf(3) + ".snap";
        Session saved = await Session.Run("snapshot", "save", backup, "--data-dir", cluster.DataOf(3));
        Assert.Equal((0, ""), (saved.ExitCode, saved.Error));
        Session inspected = await Session.Run("snapshot", "inspect", backup, "--json");
        Assert.Equal(2, JsonElement.Parse(inspected.Out).GetProperty("keys").GetInt64());

        Assert.Equal(0, (await Session.Run("reset", "--config", cluster.Configure(3), "--yes")).ExitCode);
        cluster.Start(3);
        Session replaced = await cluster.Run("replace", "3");
        Assert.Equal((0, ""), (replaced.ExitCode, replaced.Error));
    }
}
