using System.Text.Json;

namespace DEngine.Server.Tests.CommandLine;

public sealed class BumpCommandTests : IDisposable
{
    private readonly string _work = Directory.CreateTempSubdirectory("dengine-bump-").FullName;

    private string Backup => Path.Combine(_work, "backup.snap");

    private string Restored => Path.Combine(_work, "new");

    public void Dispose() => Directory.Delete(_work, recursive: true);

    [Fact]
    public async Task Inspect_shows_revision_history_and_leases_before_and_after_a_bump()
    {
        (long revision, long index) = await SaveAsync();
        Assert.Matches($@"\nrevision {revision}, history from revision 1 in [1-9]\d* bytes, 1 leases", (await Session.Run("snapshot", "inspect", Backup)).Out);

        Session restored = await Session.Run("snapshot", "restore", Backup, "--data-dir", Restored, "--bump-revision", "1000");
        Assert.Equal((0, ""), (restored.ExitCode, restored.Error));
        Assert.Contains($"Revisions continue from {index + 1000}", restored.Out, StringComparison.Ordinal);
        Session inspected = await Session.Run("snapshot", "inspect", Directory.GetFiles(Restored, "*.snap").Single(), "--json");
        JsonElement json = JsonElement.Parse(inspected.Out);
        string[] names = ["index", "revision", "compact_revision", "history_bytes", "keys", "leases"];
        Assert.Equal([index + 1000, index + 1000, index + 1000, 0, 1, 1], names.Select(name => json.GetProperty(name).GetInt64()));
    }

    [Fact]
    public async Task A_bump_that_is_not_a_number_or_is_out_of_range_is_rejected()
    {
        await SaveAsync();
        foreach (string bump in (string[])["-1", "1e9", "281474976710000", "9223372036854775807", "99999999999999999999"])
        {
            Session rejected = await Session.Run("snapshot", "restore", Backup, "--data-dir", Restored, "--bump-revision", bump);
            Assert.Equal(2, rejected.ExitCode);
            Assert.Contains("--bump-revision: ", rejected.Error, StringComparison.Ordinal);
            Assert.False(Directory.Exists(Restored));
        }
    }

    private async Task<(long Revision, long Index)> SaveAsync()
    {
        await using EmbeddedEngine engine = await EmbeddedEngine.StartInDirectoryAsync(Path.Combine(_work, "old"));
        await engine.Client.PutAsync("a", "1");
        long revision = await engine.Client.PutAsync("a", "2", TimeSpan.FromHours(1));
        using FileStream file = File.Create(Backup);
        return (revision, await engine.WriteSnapshotAsync(file));
    }
}
