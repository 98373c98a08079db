using DEngine.Server.CommandLine;

namespace DEngine.Server.Tests.Processes;

/// <summary>The device fails a sync while a command writes files.</summary>
public sealed class FailedSyncTests
{
    [StraceFact]
    public async Task A_backup_that_cannot_be_synced_is_an_error_and_the_older_one_stays()
    {
        using RealCluster cluster = await RealCluster.StartAsync(nodes: 1);
        string backup = Path.GetFullPath(Path.Combine(cluster.DataOf(1), "..", "b.snap"));
        await File.WriteAllTextAsync(backup, "the older one");

        using RealNode save = RealNode.Run(
            "strace", "-f", "--seccomp-bpf", "-o", "/dev/null", "-P", backup + ".partial",
            "-e", "trace=fsync,fdatasync", "-e", "inject=fsync,fdatasync:error=EIO",
            RealNode.Executable, "snapshot", "save", backup, "--force", "--endpoints", cluster.Endpoints, "--timeout", $"{RealCluster.WaitLimit.TotalSeconds}");

        Assert.NotEqual(ExitCode.Done, await save.WaitForExitAsync());
        await save.UntilOutputContainsAsync("b.snap.partial failed: Input/output error");
        Assert.Equal("the older one", await File.ReadAllTextAsync(backup));
        Assert.False(File.Exists(backup + ".partial"));
    }
}
