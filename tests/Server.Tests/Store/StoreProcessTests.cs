using System.Net.ServerSentEvents;
using System.Text.RegularExpressions;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Store;

/// <summary>The commands that run until they receive a signal.</summary>
public sealed class StoreProcessTests
{
    [Fact]
    public async Task Dev_serves_immediately_and_its_shutdown_ends_its_watches_and_deletes_its_data()
    {
        DirectoryInfo temporary = Directory.CreateTempSubdirectory("dengine-tmpdir-");
        using RealNode dev = RealNode.Run("env", $"TMPDIR={temporary.FullName}", RealNode.Executable, "dev", "--listen", "0");
        await dev.UntilOutputContainsAsync("/ui");
        string address = Regex.Match(dev.Output, @"ready on (\S+)\. ").Groups[1].Value;
        using HttpClient client = new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri($"http://{address}") };
        Assert.Contains("<title>DEngine", await client.GetStringAsync(new Uri(Regex.Match(dev.Output, @"http\S+/ui").Value)), StringComparison.Ordinal);
        using EventSource watch = await EventSource.OpenAsync(client, "key=greeting");

        Assert.Equal(0, (await Session.RunWith(["put", "greeting", "hello", "--ttl", "600"], address)).ExitCode);
        Assert.Equal("hello", Assert.Single(await watch.NextEventsAsync()).GetProperty("value").GetString());
        Session second = await Session.Run("dev", "--listen", address);
        Assert.Equal(2, second.ExitCode);
        Assert.Matches("in use by another process.*--listen", second.Error);

        Assert.Single(temporary.GetDirectories("dengine-dev-*"));
        Assert.Equal(0, await dev.TerminateAsync());
        SseItem<string> last = await watch.NextChangeAsync();
        Assert.Equal("error", last.EventType);
        Assert.StartsWith("""{"error":"not_ready","message":""", last.Data, StringComparison.Ordinal);
        Assert.Empty(temporary.GetDirectories("dengine-dev-*"));
        temporary.Delete(recursive: true);
    }

    [Fact]
    public async Task Watch_with_progress_reports_when_it_is_established_and_gets_the_next_write()
    {
        using RealCluster cluster = await RealCluster.StartAsync(1, RealCluster.Quick);
        using RealNode watch = RealNode.Run(RealNode.Executable, "watch", "reply", "--progress", "--timeout", "60", "--endpoints", cluster.Addresses[0]);
        await watch.UntilOutputContainsAsync("\tprogress");

        await cluster.PutAsync("reply", "1");

        await watch.UntilOutputContainsAsync("\tput\treply\t1");
        Assert.Equal(0, await watch.TerminateAsync());
    }

    [Fact]
    public async Task Watch_resumes_at_another_node_without_a_gap_or_a_duplicate()
    {
        using RealCluster cluster = await RealCluster.StartAsync(3, RealCluster.Quick);
        int leader = await cluster.LeaderAsync();
        string endpoints = string.Join(',', cluster.Addresses.OrderBy(address => address != cluster.Addresses[leader - 1]));
        using RealNode watch = RealNode.Run(RealNode.Executable, "watch", "", "--prefix", "--from-revision", "1", "--timeout", "60", "--endpoints", endpoints);
        await watch.UntilOutputContainsAsync("first");

        // The watch is frozen, so these changes are made while it has no node.
        await watch.SignalAsync("STOP");
        await cluster[leader].KillAsync();
        await cluster.PutAsync("missed", "2");
        await watch.SignalAsync("CONT");
        await cluster.PutAsync("last", "3");
        await watch.UntilOutputContainsAsync("last");

        // A put whose outcome was unknown may have been applied twice, at two revisions.
        Assert.Equal(0, await watch.TerminateAsync());
        string[][] lines = [.. watch.Output.Split(Environment.NewLine).Select(line => line.Split('\t', 2)).Where(columns => columns.Length == 2)];
        Assert.Equal(["put\tfirst\t1", "put\tmissed\t2", "put\tlast\t3"], lines.Select(line => line[1]).Distinct());
        Assert.Distinct(lines.Select(line => line[0]));
    }
}
