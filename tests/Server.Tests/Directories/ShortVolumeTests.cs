using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Directories;

/// <summary>Restore and recovery on a volume that cannot hold the data twice.</summary>
public sealed class ShortVolumeTests : IDisposable
{
    private const int VolumeMegabytes = 64, Values = 40;

    private readonly RealCluster _cluster = new(nodes: 1);

    public void Dispose() => _cluster.Dispose();

    [SmallDiskFact]
    public async Task A_backup_that_fills_most_of_a_volume_is_restored_there_and_its_node_is_recovered_with_its_last_writes()
    {
        // The volume lasts only as long as this script, which gets the command that starts the node.
        const string Script = """
            "$1" snapshot restore "$BACKUP" --config "$CONFIG" || exit 9
            "$@"
            "$1" recover --config "$CONFIG" --yes || exit 8
            exec "$@"
            """;
        string backup = Path.GetDirectoryName(_cluster.DataOf(1)) + ".snap";
        _cluster.Start(1);
        for (int i = 0; i < Values; i++) await _cluster.PutAsync($"k{i}", ValueOf(i));
        Assert.Equal(0, (await _cluster.Run("snapshot", "save", backup)).ExitCode);
        Assert.Equal(0, await _cluster[1].TerminateAsync());

        string[] volume = new SmallDisk(_cluster.DataOf(1), VolumeMegabytes).Around();
        _cluster.Start(1, [.. volume, "env", $"BACKUP={backup}", $"CONFIG={_cluster.Configure(1)}", "sh", "-c", Script, "sh"]);
        await _cluster.PutAsync("restored", ValueOf(Values));
        await _cluster[1].SignalChildAsync("KILL");
        await _cluster[1].UntilOutputContainsAsync("now contains a new cluster");

        await _cluster.PutAsync("recovered", "yes");
        Assert.Equal(ValueOf(7), (await _cluster.Run("get", "k7")).Out.Trim());
        Assert.Equal(ValueOf(Values), (await _cluster.Run("get", "restored")).Out.Trim());
    }

    private static string ValueOf(int number) => $"{number}".PadRight(1_000_000, 'v');
}
