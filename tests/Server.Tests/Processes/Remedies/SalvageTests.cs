using System.Text.Json;
using DEngine.Server.CommandLine;
using DEngine.Server.Tests.CommandLine;
using static DEngine.Server.Tests.Processes.Remedies.PagedCluster;

namespace DEngine.Server.Tests.Processes.Remedies;

/// <summary><c>snapshot save --salvage</c> on the directory of a single node.</summary>
public sealed class SalvageTests : IDisposable
{
    private readonly RealCluster _corrupted = new(Settings, nodes: 1), _restored = new(RealCluster.Quick, nodes: 1);

    private string Backup => _corrupted.DataOf(1) + ".backup";

    public void Dispose()
    {
        _corrupted.Dispose();
        _restored.Dispose();
    }

    [Fact]
    public async Task Salvage_loses_the_keys_of_corrupted_values_and_the_writes_that_depended_on_them()
    {
        const string KeyWithControlCharacters = "bell\a\u001b[2J";
        long lease = 0;
        await FillAsync(_corrupted, async client =>
        {
            lease = (await client.GrantLeaseAsync(TimeSpan.FromHours(1))).Id;
            await client.PutAsync(KeyWithControlCharacters, ValueOf(900), new PutOptions { Lease = lease });
            await client.PutAsync("leased", ValueOf(901), new PutOptions { Lease = lease });
        });
        await using (DEngineClient client = ClientOf(_corrupted))
        {
            await client.CommitAsync(Txn.If(Txn.Value(KeyOf(0)).Is(ValueOf(0))).Then(Txn.Put(LastKey, "equal")).Else(Txn.Put("never", "unequal")));
            await client.PutAsync(KeyOf(1), ValueOf(1) + "again");
        }

        await KillAllAsync(_corrupted);
        foreach (int number in (int[])[0, 1, 900]) Corrupt(_corrupted, 1, ValueOf(number));
        string[] files = FilesOf(_corrupted, 1);

        Session plain = await SaveAsync();
        Session salvaged = await SaveAsync("--salvage");

        Assert.Equal(ExitCode.UsageError, plain.ExitCode);
        Assert.Contains("--salvage", plain.Error, StringComparison.Ordinal);
        Assert.Equal((0, ""), (salvaged.ExitCode, salvaged.Error));
        Assert.Equal(
            [@"lost: $'bell\x07\x1b[2J'", $"lost: {KeyOf(0)}", "may be lost: never", $"may be old: {LastKey}"],
            salvaged.Out.Split(Environment.NewLine)
                .Where(static line => line.StartsWith("lost:", StringComparison.Ordinal) || line.StartsWith("may be", StringComparison.Ordinal)));
        Assert.Equal(files, FilesOf(_corrupted, 1));

        await RestoreAsync(_restored, Backup);
        await using DEngineClient restored = ClientOf(_restored);
        Assert.Equal([0, 1], await FindMissingAsync(_restored));
        Assert.Equal(
            (ValueOf(1) + "again", null, ValueOf(901)),
            (await ValueAsync(restored, KeyOf(1)), await ValueAsync(restored, "never"), await ValueAsync(restored, "leased")));
        await restored.RevokeLeaseAsync(lease);
        Assert.Null(await ValueAsync(restored, "leased"));
    }

    [Fact]
    public async Task A_key_is_listed_as_possibly_lost_if_an_omitted_write_would_have_detached_it_from_its_lease()
    {
        long lease = 0;
        await FillAsync(_corrupted, async client =>
        {
            lease = (await client.GrantLeaseAsync(TimeSpan.FromHours(1))).Id;
            await client.PutAsync("detached", "old", new PutOptions { Lease = lease });
        });
        await using (DEngineClient client = ClientOf(_corrupted))
        {
            await client.CommitAsync(Txn.If(Txn.Value(KeyOf(0)).Is(ValueOf(0))).Then(Txn.Put("detached", "new")));
            await client.RevokeLeaseAsync(lease);
        }

        await KillAllAsync(_corrupted);
        Corrupt(_corrupted, 1, ValueOf(0));

        Assert.Contains("may be lost: detached", (await SaveAsync("--salvage")).Out, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_page_without_its_summary_loses_no_key_of_another_page_and_possibly_stale_values_are_listed(bool isMissing)
    {
        await FillAsync(_corrupted, async client =>
        {
            await client.PutAsync(KeyOf(Keys - 1), "replaced in the lost page");
        });
        await KillAllAsync(_corrupted);
        string page = PageWith(_corrupted, 1, ValueOf(Keys - 1));
        string content = await File.ReadAllTextAsync(page);
        int[] inPage = [.. Enumerable.Range(0, Keys).Where(number => content.Contains(ValueOf(number), StringComparison.Ordinal))];
        if (isMissing) File.Delete(page);
        else await File.WriteAllBytesAsync(page, [.. (await File.ReadAllBytesAsync(page))[..^8], .. "garbage!"u8]);

        Session salvaged = await SaveAsync("--salvage", "--json");

        Assert.Equal((0, ""), (salvaged.ExitCode, salvaged.Error));
        JsonElement report = JsonElement.Parse(salvaged.Out).GetProperty("salvage");
        Assert.Equal([Path.GetFileName(page)], Texts("damaged_pages"));
        Assert.Contains(KeyOf(Keys - 1), Texts("may_be_old"));
        Assert.InRange(report.GetProperty("unnamed_versions").GetInt32(), inPage.Length, Keys);
        await RestoreAsync(_restored, Backup);
        Assert.Equal(inPage, await FindMissingAsync(_restored));
        Assert.Equal("1", (await _restored.Run("get", LastKey)).Out.TrimEnd());

        string[] Texts(string field) => [.. report.GetProperty(field).EnumerateArray().Select(static text => text.GetString()!)];
    }

    [Fact]
    public async Task A_log_that_cannot_be_opened_loses_only_the_writes_after_the_checkpoint()
    {
        await FillAsync(_corrupted);
        await KillAllAsync(_corrupted);
        string segment = Directory.GetFiles(_corrupted.DataOf(1), "wal-*.log").Max(StringComparer.Ordinal)!;
        File.Move(segment, Path.Combine(_corrupted.DataOf(1), "wal-00000000000000ff.log"));

        Session plain = await SaveAsync();
        Session salvaged = await SaveAsync("--salvage");

        Assert.Equal((ExitCode.UsageError, 0), (plain.ExitCode, salvaged.ExitCode));
        Assert.Contains("--salvage", plain.Error, StringComparison.Ordinal);
        Assert.Contains("every write after the newest snapshot is left out", salvaged.Error, StringComparison.Ordinal);
        await RestoreAsync(_restored, Backup);
        Assert.Empty(await FindMissingAsync(_restored));
    }

    [Fact]
    public async Task An_intact_directory_gives_the_same_backup_with_and_without_salvage()
    {
        await FillAsync(_corrupted);
        await KillAllAsync(_corrupted);
        await SaveAsync();
        byte[] plain = await File.ReadAllBytesAsync(Backup);

        Session salvaged = await SaveAsync("--salvage", "--force");

        Assert.Equal((0, ""), (salvaged.ExitCode, salvaged.Error));
        Assert.Equal(plain, await File.ReadAllBytesAsync(Backup));
    }

    private Task<Session> SaveAsync(params string[] flags) => Session.Run(["snapshot", "save", Backup, "--data-dir", _corrupted.DataOf(1), .. flags]);
}
