using DEngine.Server.CommandLine;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Etcd.Admin;
using static DEngine.Server.Tests.Processes.CorruptedValues.CorruptedValue;

namespace DEngine.Server.Tests.Processes.CorruptedValues;

/// <summary>
/// <c>snapshot save</c> on a stopped node's directory fails on a corrupted value only if it needs that value to build the backup.
/// </summary>
public sealed class OfflineSaveTests : IDisposable
{
    private readonly ScratchDirectory _directory = new();

    private string Backup => Path.Combine(_directory.Path, "backup");

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("new")]
    [InlineData(null)]
    public async Task A_corrupted_value_that_the_log_has_replaced_and_compacted_is_not_needed(string? next)
    {
        using RealCluster cluster = await StartAsync();
        await using (DEngineClient client = ClientOf(cluster))
        {
            if (next is null) await client.DeleteAsync(Key);
            else await client.PutAsync(Key, next);
            await client.CommitAsync(Txn.If(Txn.Value("other/0").Is(new string('o', 5000))).Then(Txn.Put("compared", "equal")));
            await client.CompactAsync(await client.PutAsync("last", "2"));
        }

        await KillAndCorruptAsync(cluster);

        Session saved = await SaveAsync(cluster);
        Session recovered = await Session.Run("recover", "--config", cluster.Configure(1), "--yes");

        Assert.Equal((0, "", 0, ""), (saved.ExitCode, saved.Error, recovered.ExitCode, recovered.Error));
        cluster.Start(1);
        Assert.Equal("equal", (await cluster.Run("get", "compared")).Out.TrimEnd());
        Assert.Equal(next ?? "", (await cluster.Run("get", Key)).Out.TrimEnd());
    }

    [Theory]
    [InlineData("live")]
    [InlineData("in history")]
    [InlineData("compared")]
    public async Task A_lost_value_that_is_needed_is_reported_with_its_file_and_the_recovery_options(string need)
    {
        using RealCluster cluster = await StartAsync();
        await using (DEngineClient client = ClientOf(cluster))
        {
            if (need == "in history") await client.PutAsync(Key, "new");
            if (need == "compared") await client.CompactAsync((await client.CommitAsync(Txn.If(Txn.Value(Key).Is(Value)).Then(Txn.Put(Key, "new")))).Revision);
        }

        string page = await KillAndCorruptAsync(cluster);

        Session saved = await SaveAsync(cluster);

        Assert.Equal(ExitCode.UsageError, saved.ExitCode);
        Assert.All([page, $"its key is {Key}", "intact copy", "dengine snapshot restore"],
            part => Assert.True(saved.Error.Contains(part, StringComparison.Ordinal), saved.Error));
        Assert.Empty(Directory.GetFileSystemEntries(_directory.Path));
    }

    [Fact]
    public async Task A_missing_page_is_reported_with_the_recovery_options()
    {
        using RealCluster cluster = await StartAsync();
        string page = await KillAndCorruptAsync(cluster);
        File.Delete(Path.Combine(cluster.DataOf(1), page));

        Session saved = await SaveAsync(cluster);

        Assert.Equal(ExitCode.UsageError, saved.ExitCode);
        Assert.All([page, "intact copy", "dengine snapshot restore"], part => Assert.True(saved.Error.Contains(part, StringComparison.Ordinal), saved.Error));
    }

    [Fact]
    public async Task A_corrupted_value_is_taken_from_the_log_that_still_has_it()
    {
        using RealCluster cluster = await StartAsync(keepsLog: true);
        await KillAndCorruptAsync(cluster);

        Session saved = await SaveAsync(cluster);

        Assert.Equal((0, ""), (saved.ExitCode, saved.Error));
        Assert.Contains(Value, await File.ReadAllTextAsync(Backup), StringComparison.Ordinal);
    }

    private Task<Session> SaveAsync(RealCluster cluster) => Session.Run("snapshot", "save", Backup, "--data-dir", cluster.DataOf(1));
}
