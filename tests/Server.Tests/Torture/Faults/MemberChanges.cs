using DEngine.Server.Tests.CommandLine;

namespace DEngine.Server.Tests.Torture.Faults;

/// <summary>
/// Membership changes as the manual describes them, one at a time. Each admin request is retried until it succeeds, because other faults continue.
/// </summary>
internal sealed class MemberChanges(TortureCluster cluster, CancellationToken abort)
{
    /// <summary>A voter loses its disk, and is replaced.</summary>
    public async Task ReplaceAsync(TortureNode node)
    {
        await StartEmptyAsync(node);

        // If the response is lost, the leader's rejection of the retry shows success.
        // The node's own role does not, because a learner is a ready follower too.
        await RunAdminCommandAsync(["replace", $"{node.Id}"], rejectionIfDone: "nothing to replace");
    }

    /// <summary>The spare machine joins, and votes in place of another one, which is then the spare.</summary>
    public async Task MoveAsync(TortureNode leaving)
    {
        TortureNode spare = cluster.Nodes.Except(cluster.Voters).Single();
        await StartEmptyAsync(spare);
        await RunAdminCommandAsync(["join", $"{spare.Id}", "--address", spare.Proxy.Address]);
        await RunAdminCommandAsync(["promote", $"{spare.Id}", "--remove", $"{leaving.Id}"]);
        cluster.Voters = cluster.Voters.Replace(leaving, spare);
        await leaving.ProcessLock.WaitAsync(abort);
        await leaving.StopAsync();
        leaving.ProcessLock.Release();
    }

    /// <summary>Performs a rolling restart that replaces the plain server with the test application, which embeds a node and a service.</summary>
    public async Task RestartAsApplicationAsync()
    {
        cluster.RunsApplication = true;
        foreach (TortureNode node in cluster.Nodes)
        {
            await node.ProcessLock.WaitAsync(abort);
            if (node.IsUp)
            {
                await node.StopAsync(kills: false);
                cluster.Start(node);
            }

            node.ProcessLock.Release();
        }
    }

    /// <summary>
    /// Starts a node with an empty disk. The full-disk fault is blocked until the node responds, because the node needs free space to create its
    /// data directory.
    /// </summary>
    private async Task StartEmptyAsync(TortureNode node)
    {
        await node.DiskLock.WaitAsync(abort);
        await node.ProcessLock.WaitAsync(abort);
        await node.StopAsync();
        node.LoseData();
        cluster.Start(node);
        await TortureWait.UntilAsync($"node {node.Id} answers", async () => await node.AskAsync("/cluster?view=own") is not null, abort);
        node.ProcessLock.Release();
        node.DiskLock.Release();
    }

    private async Task RunAdminCommandAsync(string[] arguments, string? rejectionIfDone = null)
    {
        Session? last = null;
        await TortureWait.UntilAsync(
            $"dengine {string.Join(' ', arguments)} is done",
            async () => (last = await cluster.RunAdminCommandAsync(arguments)).ExitCode == 0
                || (rejectionIfDone is not null && last.Error.Contains(rejectionIfDone, StringComparison.Ordinal)),
            abort,
            () => last?.Error);
    }
}
