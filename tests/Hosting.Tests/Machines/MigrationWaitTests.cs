using DEngine.Hosting.Tests.Engine;
using DEngine.Network.Service;
using DEngine.StateMachines;

namespace DEngine.Hosting.Tests.Machines;

public sealed class MigrationWaitTests
{
    [Fact]
    public async Task A_wait_that_finds_no_leader_until_its_deadline_reports_the_last_cause()
    {
        await using var cluster = new EngineCluster(3) { RequestTimeout = TimeSpan.FromSeconds(1) };
        StoreService service = (await cluster.StartNodeAsync(1)).Parts.Store.Service;
        var wait = new MigrationWait(service, reachesMajority: () => true);

        var failure = await Assert.ThrowsAsync<NoLeaderException>(() => wait.CatchUpAsync(service.Now + TimeSpan.FromSeconds(5), CancellationToken.None));
        Assert.Contains("The last attempt failed with: No leader", failure.Message, StringComparison.Ordinal);
    }
}
