using DEngine.Server.CommandLine;

namespace DEngine.Server.Tests.Processes;

public sealed class FatalExitTests
{
    /// <summary>Makes this program run a node, then block the thread pool and throw once the file in the next argument exists.</summary>
    public const string Verb = "hang-beside-node";

    [Fact]
    [Trait("Size", "Long")]
    public async Task After_a_fatal_error_the_process_exits_even_if_its_shutdown_hangs()
    {
        using RealCluster cluster = new(nodes: 1);
        cluster.Start(1, "dotnet", typeof(FatalExitTests).Assembly.Location, Verb, cluster.DataOf(9));
        await cluster.PutAsync("a", "1");

        await File.WriteAllTextAsync(cluster.DataOf(9), "");

        Assert.Equal(ExitCode.Fatal, await cluster[1].WaitForExitAsync().WaitAsync(TimeSpan.FromSeconds(60)));
    }

    internal static Task<int> RunAsync(string file, string[] command)
    {
        new Thread(() =>
        {
            while (!File.Exists(file)) Thread.Sleep(20);
            BlockThreadPool();
            throw new InvalidOperationException("unexpected");
        }).Start();
        return DEngineCommandLine.RunAsync(command, Terminal.Standard);
    }

    private static void BlockThreadPool()
    {
        Assert.True(ThreadPool.SetMinThreads(1, 1) && ThreadPool.SetMaxThreads(1, 1));
        using ManualResetEventSlim blocked = new();
        _ = ThreadPool.QueueUserWorkItem(_ =>
        {
            blocked.Set();
            Thread.Sleep(Timeout.Infinite);
        });
        blocked.Wait();
    }
}
