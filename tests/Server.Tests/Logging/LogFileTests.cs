using DEngine.Server.Logging;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Logging;

public sealed class LogFileTests
{
    [Fact]
    public async Task Logging_resumes_after_the_file_is_deleted_or_cannot_be_rotated_and_reports_lost_lines()
    {
        using RealCluster cluster = await RealCluster.StartAsync(nodes: 1, "", "env", "LOG_LEVEL=debug");
        string log = cluster.PathOfLog(1);
        File.Delete(log);
        await cluster.Run("put", "", "refused");
        await cluster.UntilLoggedAsync(1, "/put failed with status 400: invalid_request");

        DirectoryInfo inTheWay = Directory.CreateDirectory(log + ".1");
        using (FileStream file = new(log, FileMode.Open, FileAccess.Write, FileShare.ReadWrite)) file.SetLength(LineWriter.FileBytesMax + 1);
        await cluster.Run("put", "", "refused");
        await UntilOutputContainsAsync("cannot write or rotate");
        await cluster.PutAsync("a", "1");
        inTheWay.Delete();
        await UntilOutputContainsAsync($"logging to {log} has resumed");
        Assert.Contains("lines were lost", cluster.LogOf(1), StringComparison.Ordinal);
        Assert.Equal(0, await cluster[1].TerminateAsync());

        Task UntilOutputContainsAsync(string text) => RealCluster.UntilAsync(() => Task.FromResult(cluster[1].Output.Contains(text, StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_log_that_is_a_pipe_without_a_reader_blocks_nothing_and_is_reported_on_the_terminal()
    {
        using RealCluster cluster = new(nodes: 1);
        string log = cluster.PathOfLog(1);
        Directory.CreateDirectory(Path.GetDirectoryName(log)!);
        cluster.Start(1, "sh", "-c", """mkfifo "$0" && exec "$@" """, log);
        await cluster.PutAsync("a", "1");
        await RealCluster.UntilAsync(() => Task.FromResult(cluster[1].Output.Contains($"writing to {log} has been blocked", StringComparison.Ordinal)));
        Assert.Equal(0, await cluster[1].TerminateAsync());
    }

    [Fact]
    public async Task A_terminal_that_is_not_read_does_not_block_the_log_file()
    {
        const string IntoUnreadPipe = """p=$(mktemp -u) && mkfifo $p && exec 1<>$p && rm $p && LOG_LEVEL=trace exec "$@" """;
        using RealCluster cluster = await RealCluster.StartAsync(nodes: 1, "", "sh", "-c", IntoUnreadPipe, "sh");
        for (int puts = 0; puts < 200; puts++) await cluster.Run("put", "", "refused");
        Assert.Equal(0, await cluster[1].TerminateAsync());
        Assert.Contains("node 1 stopped", cluster.LogOf(1)[100_000..], StringComparison.Ordinal);
    }
}
