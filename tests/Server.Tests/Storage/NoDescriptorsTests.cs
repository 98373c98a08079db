using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Storage;

/// <summary>A running node that cannot open files for a while. That does not indicate a problem with its disk.</summary>
public sealed class NoDescriptorsTests
{
    private const string CannotOpenMessage = "Cannot open files";

    [Theory]
    [InlineData("", 70, "wal-*2.log")]
    [InlineData("[storage]\nlog = 'faster'", 70, "faster-log.00000001.seg")]
    [InlineData("[storage]\nstate_machine = 'faster'\nfaster_memory_bytes = 4194304", 10, "values-*")]
    [InlineData("[raft.snapshot]\nmax_log_entries_before_snapshot = 10", 12, "*.snap")]
    public async Task A_node_without_descriptors_waits_logs_it_and_continues(string settings, int megabytes, string newFile)
    {
        if (!OperatingSystem.IsLinux()) return;
        using RealCluster cluster = new(settings, nodes: 1);

        // The runtime aborts if it cannot start one of its own threads, which also needs descriptors. So its threads are kept, and no new ones start.
        cluster.Start(
            1, "env", "DOTNET_ThreadPool_ForceMinWorkerThreads=1", "DOTNET_ThreadPool_ForceMaxWorkerThreads=1", "DOTNET_ThreadPool_ThreadsToKeepAlive=-1",
            "DOTNET_TC_BackgroundWorkerTimeoutMs=FFFFFF", "DOTNET_gcConcurrent=0");
        await using DEngineClient client = await cluster.ConnectAsync();
        await PutAsync(client, 1);

        // The thread that writes the node's log ends when it is idle, and cannot be started again without descriptors. One case waits for that.
        if (newFile == "*.snap") await UntilAsync(cluster[1], () => !HasThread(cluster[1], "dengine-log"));
        await LimitAsync(cluster[1], 0);
        Task writing = PutAsync(client, megabytes);
        await UntilAsync(cluster[1], () => cluster[1].Output.Contains(CannotOpenMessage, StringComparison.Ordinal));
        await LimitAsync(cluster[1], 1024);
        await writing;
        await cluster.UntilLoggedAsync(1, "Files can be opened again");
        await UntilAsync(cluster[1], () => Directory.GetFiles(cluster.DataOf(1), newFile, SearchOption.AllDirectories).Length > 0);
        for (byte key = 1; key <= megabytes; key++) Assert.NotNull(await client.GetAsync(new[] { key }));
        Assert.False(cluster.HasLogged(1, "is full"));
        Assert.Equal(0, await cluster[1].TerminateAsync());
    }

    private static bool HasThread(RealNode node, string name)
    {
        try
        {
            return Directory.GetDirectories($"/proc/{node.Id}/task").Any(thread => File.ReadAllText($"{thread}/comm").TrimEnd() == name);
        }
        catch (IOException)
        {
            // A thread has ended meanwhile.
            return true;
        }
    }

    private static async Task PutAsync(DEngineClient client, int megabytes)
    {
        for (byte key = 1; key <= megabytes; key++) await client.PutAsync(new[] { key }, new byte[1 << 20]);
    }

    private static async Task LimitAsync(RealNode node, int descriptors)
    {
        using RealNode limit = RealNode.Run("prlimit", $"--pid={node.Id}", $"--nofile={descriptors}:");
        Assert.True(await limit.WaitForExitAsync() == 0, limit.Output + node.Output);
    }

    private static async Task UntilAsync(RealNode node, Func<bool> isSo)
    {
        bool holds = false;
        await Waiting.UntilAsync(() => (holds = isSo()) || node.HasExited, () => node.Output);
        Assert.True(holds, node.Output);
    }
}
