using DEngine.Server.Tests.Etcd.Admin;

namespace DEngine.Server.Tests.CommandLine;

public sealed class RestoreIfNewTests : IDisposable
{
    private readonly ScratchDirectory _directory = new();

    private string Data => Path.Combine(_directory.Path, "db", "1");

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task A_new_voter_is_restored_once_and_again_only_after_an_interruption()
    {
        await using (EmbeddedEngine engine = await EmbeddedEngine.StartInDirectoryAsync(Path.Combine(_directory.Path, "old")))
        {
            await engine.Client.PutAsync("a", "1");
            using FileStream file = File.Create(Path.Combine(_directory.Path, "backup.snap"));
            await engine.WriteSnapshotAsync(file);
        }

        Assert.StartsWith("restored", await RestoreAsync(), StringComparison.Ordinal);
        Assert.Contains("already contains data", await RestoreAsync(), StringComparison.Ordinal);
        await File.WriteAllTextAsync(Path.Combine(Data, "unfinished-restore"), "");
        Assert.StartsWith("restored", await RestoreAsync(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("bootstrap = false", "")]
    [InlineData("", ", role = 'learner'")]
    [InlineData("", ", witness = true")]
    public async Task A_node_that_has_to_start_empty_is_left_empty(string setting, string ofMember)
    {
        Assert.StartsWith("nothing was restored", await RestoreAsync(setting, ofMember), StringComparison.Ordinal);
        Assert.False(Directory.Exists(Data));
    }

    private async Task<string> RestoreAsync(string setting = "", string ofMember = "")
    {
        string config = Path.Combine(_directory.Path, "node.toml");
        await File.WriteAllTextAsync(config, $$"""
            [cluster]
            node_id = 1
            listen_address = "127.0.0.1:1"
            db_root_dir = '{{Path.GetDirectoryName(Data)}}'
            initial_cluster = [{ id = 1, address = "127.0.0.1:1"{{ofMember}} }, { id = 2, address = "127.0.0.1:2" }, { id = 3, address = "127.0.0.1:3" }]
            {{setting}}
            """);
        Session restore = await Session.Run("snapshot", "restore", Path.Combine(_directory.Path, "backup.snap"), "--config", config, "--if-new");
        Assert.True(restore.ExitCode == 0, restore.Error);
        return restore.Out;
    }
}
