using DEngine;
using Xunit;

namespace Tickets.Tests;

public sealed class ReplayTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("box-office-");

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    public async Task The_current_code_and_the_previous_release_give_the_same_results_for_archived_commands()
    {
        // In your application, open your cluster's backup archive, and set UpdatedFrom to create the service class from your previous release.
        using var archive = new BackupArchive(_directory.FullName);
        await FillAsync(archive);

        ReplayResult result = new MachineReplay(archive, "seats", () => new BoxOffice()) { UpdatedFrom = () => new BoxOffice() }.Run();
        Assert.True(result.Difference is null, result.ToString());
        Assert.Equal(2, result.Commands);
    }

    /// <summary>Fills the archive from a test cluster, which takes the place of a production cluster.</summary>
    private async Task FillAsync(BackupArchive archive)
    {
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        var services = new EngineServices { StateMachines = { ["seats"] = () => new BoxOffice() } };
        await using var cluster =
            await EmbeddedTestCluster.StartAsync(1, services, options => (options.Backup.To, options.Backup.IntervalSecs) = (_directory.FullName, 1));
        EmbeddedEngine node = await cluster.WaitForLeaderAsync();
        await UntilArchivedAsync(revision: 1);
        Reservation? held = await node.Service("seats").SendAsync(new Hold(7, "ada"));
        await node.Service("seats").SendAsync(new Confirm(7, held!.Id, Guid.NewGuid(), "valid"));
        await UntilArchivedAsync((await node.GetRecentCommandsAsync("seats"))[^1].Index);

        async Task UntilArchivedAsync(long revision)
        {
            while (!(await archive.ListAsync()).Any(span => span.LastRevision >= revision)) await Task.Delay(20, patience.Token);
        }
    }
}
