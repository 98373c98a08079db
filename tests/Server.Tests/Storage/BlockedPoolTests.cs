using DEngine.Server.Tests.Processes;
using DEngine.Storage.Disk;
using DEngine.Storage.Faster.Log;

namespace DEngine.Server.Tests.Storage;

/// <summary>An application may block the thread pool of the process in which it embeds a node.</summary>
public sealed class BlockedPoolTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-pool-");

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    public async Task The_log_on_FASTER_syncs_without_the_thread_pool()
    {
        await RunAsync("log");
        using var disk = new RealDisk(_directory.FullName);
        using var log = new FasterLogStorage(disk);
        List<int> found = [];
        log.Open(entry => found.Add((int)entry.Index));
        Assert.Equal(Enumerable.Range(BlockedPool.Writes - 9, 10), found);
    }

    [Fact]
    public async Task The_state_on_FASTER_frees_files_without_the_thread_pool()
    {
        await RunAsync("state");
        Assert.InRange(_directory.EnumerateFiles().Sum(file => file.Length), 0, 32 << 20);
    }

    [Fact]
    [Trait("Size", "Long")]
    public Task A_cluster_keeps_its_leader_and_commits_without_the_thread_pool() => RunAsync("cluster");

    [Fact]
    public Task Callers_that_block_on_an_embedded_node_get_responses_without_the_thread_pool() => RunAsync("calls");

    private async Task RunAsync(string part)
    {
        using RealNode child = RealNode.Run("dotnet", typeof(BlockedPool).Assembly.Location, BlockedPool.Verb, part, _directory.FullName);
        Assert.True(await child.WaitForExitAsync() == 0, child.Output);
    }
}
