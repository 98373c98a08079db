using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Directories;

[Trait("Size", "Long")]
public sealed class CopyOnWriteTests
{
    [BtrfsFact]
    public async Task A_node_starts_and_serves_reads_on_a_btrfs_that_another_file_has_filled()
    {
        const string Script = """
            set -e; truncate -s 200M "$1.image"; mkfs.btrfs -q "$1.image"; mount -o loop "$1.image" "$1"
            "$0" start "$2" &
            "$0" put key value --endpoints "$3" --wait --timeout 60
            kill $!; wait
            for block in 1M 4K 4K 4K; do dd if=/dev/zero of="$1/filler" bs=$block oflag=append conv=notrunc,fsync || sync -f "$1"; done
            echo "the volume is full"
            exec "$0" start "$2"
            """;
        using RealCluster cluster = new(nodes: 1);
        using RealNode node =
            RealNode.Run("unshare", "--mount", "sh", "-c", Script, RealNode.Executable, cluster.MakeDataOf(1), cluster.Configure(1), cluster.Endpoints);
        await node.UntilOutputContainsAsync("the volume is full");
        Assert.Equal("value", (await cluster.Run("get", "key", "--consistency", "eventual")).Out.Trim());
    }

    [AttributeUsage(AttributeTargets.Method)]
    private sealed class BtrfsFactAttribute : FactAttribute
    {
        public override string? Skip =>
            SmallDisk.Missing ?? (Environment.IsPrivilegedProcess && File.Exists("/dev/loop-control") && File.Exists("/sbin/mkfs.btrfs")
                && File.ReadAllText("/proc/filesystems").Contains("btrfs", StringComparison.Ordinal)
                ? null
                : "needs root, loop devices, and btrfs with btrfs-progs");
    }
}
