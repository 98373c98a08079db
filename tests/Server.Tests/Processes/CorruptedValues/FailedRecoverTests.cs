using DEngine.Server.CommandLine;
using static DEngine.Server.Tests.Processes.CorruptedValues.CorruptedValue;

namespace DEngine.Server.Tests.Processes.CorruptedValues;

/// <summary>A failed <c>recover</c> reports the cause, and gives no advice that would destroy what may be the last copy.</summary>
public sealed class FailedRecoverTests
{
    /// <summary>Runs a command on a volume that has the node's files, and free space for half a copy of them.</summary>
    private const string OnShortVolume = """
        cp -a "$SAVED/." "$DATA" || exit 9
        head -c $(($(df --output=avail "$DATA" | tail -n 1) - $(du -sk "$DATA" | cut -f 1) / 2))K /dev/zero > "$DATA/filler" || exit 9
        exec "$@"
        """;

    [SmallDiskFact]
    public async Task Recover_on_a_nearly_full_volume_reports_a_corrupted_value_and_advises_keeping_the_directory()
    {
        using RealCluster cluster = await StartAsync();
        string page = await KillAndCorruptAsync(cluster);
        (string data, string saved) = (cluster.DataOf(1), cluster.DataOf(2));
        Directory.Move(data, saved);
        string[] volume = new SmallDisk(cluster.MakeDataOf(1), megabytes: 256).Around();

        using RealNode recover = RealNode.Run([.. volume, "env", $"DATA={data}", $"SAVED={saved}", "sh", "-c", OnShortVolume, "sh", .. Recover(cluster)]);

        await AssertFailsAsync(recover, page, "keep the data directory", $"dengine snapshot save FILE --data-dir {data}");
    }

    [StraceFact]
    public async Task An_unreadable_page_is_reported_with_the_recovery_options()
    {
        const string Reads = "read,pread64,copy_file_range,sendfile,ioctl";
        using RealCluster cluster = await StartAsync();
        await cluster[1].KillAsync();
        string page = Directory.GetFiles(cluster.DataOf(1), "*.page")[0];

        using RealNode recover = RealNode.Run(
            ["strace", "-f", "--seccomp-bpf", "-o", "/dev/null", "-P", page, "-e", $"trace={Reads}", "-e", $"inject={Reads}:error=EIO", .. Recover(cluster)]);

        await AssertFailsAsync(recover, Path.GetFileName(page), "Input/output error", "recover another node, or salvage this one");
        Assert.True(File.Exists(page));
    }

    private static string[] Recover(RealCluster cluster) => [RealNode.Executable, "recover", "--config", cluster.Configure(1), "--yes"];

    private static async Task AssertFailsAsync(RealNode recover, params string[] parts)
    {
        Assert.NotEqual(ExitCode.Done, await recover.WaitForExitAsync());
        foreach (string part in parts) await recover.UntilOutputContainsAsync(part);
    }
}
