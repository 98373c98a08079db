using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Releases;

/// <summary>Exports with the real program, because the Native AOT binary has no reflection, and loads SQLite from its own directory.</summary>
public sealed class GoldenExportTests
{
    [Fact]
    public async Task Replaying_the_archive_of_the_last_release_gives_the_file_that_its_next_full_backup_gives()
    {
        const int FullBackup = 111;
        using var golden = new GoldenArchive("0.8.0-ef-core");
        Assert.Equal(await ExportAsync(FullBackup), await ExportAsync(FullBackup - 1));

        async Task<byte[]> ExportAsync(int revision)
        {
            string file = golden.PathOf($"{revision}.db");
            using var export = RealNode.Run(
                RealNode.Executable, "sql", "export", "ledger", file, "--from", golden.PathOf("archive"), "--revision", $"{revision}");
            Assert.True(await export.WaitForExitAsync() == 0, export.Output);
            return await File.ReadAllBytesAsync(file);
        }
    }
}
