using DEngine.Server.Tests.FrontEnds;
using DEngine.Server.Tests.Processes;
using DEngine.Server.Tests.Torture.Checking;

namespace DEngine.Server.Tests.Torture.Load;

public sealed class LedgerCallerTests
{
    [Theory]
    [InlineData(FrontEnd.Native)]
    [InlineData(FrontEnd.Http)]
    public async Task A_command_counts_as_rejected_while_other_nodes_do_not_have_the_service(FrontEnd frontEnd)
    {
        using RealCluster cluster = await RealCluster.StartAsync(3);
        await cluster[1].TerminateAsync();
        using RealNode updated = RealNode.Run(Application.Command(cluster.Configure(1)));

        // A leader without the service reports it as unknown until it has applied node 1's announcement.
        await RealCluster.UntilAsync(async () => (await cluster.Run("transfer", "1")).ExitCode == 0);
        using Link link = new(frontEnd, 1, cluster.Addresses[0]);
        LedgerCaller caller = new(link, new History(() => TimeSpan.Zero, TextWriter.Null), new Random(1));

        // The first calls may arrive before the other nodes have announced themselves. The caller throws if it does not recognize an error.
        await RealCluster.UntilAsync(async () => await caller.EnterAsync() is { Outcome: Outcome.Refused, Text: "a node is not updated" });
    }
}
