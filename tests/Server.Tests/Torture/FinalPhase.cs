using System.Text.Json.Nodes;
using DEngine.Server.Tests.Processes;
using DEngine.Server.Tests.Torture.Checking;
using DEngine.Server.Tests.Torture.Faults;
using DEngine.Server.Tests.Torture.Load;

namespace DEngine.Server.Tests.Torture;

/// <summary>The final phase, after all faults are healed and all callers have stopped. The cluster converges, and its archive is restored.</summary>
internal sealed class FinalPhase(TortureCluster cluster, Workload workload, History history, CancellationToken abort)
{
    /// <summary>Waits for the last lease and timer, reads all keys from every node for the checker, and compares the nodes' digests.</summary>
    /// <returns>The revision of the run's last write, which the history has seen.</returns>
    public async Task<long> ConvergeAsync()
    {
        foreach (TortureNode node in cluster.Voters) await TortureWait.UntilAsync($"node {node.Id} is ready", node.IsReadyAsync, abort);
        using Link any = workload.Connect();
        await RetryUntilDoneAsync("the service takes a command", workload.LedgerCallerOf(any).EnterAsync);
        await UntilAsync("all leases have ended", async () => !await any.Store.ListLeasesAsync(abort).AnyAsync(abort));
        await UntilAsync("all timers have fired, and all events are read",
            async () => await HeadAsync(any) is { Timers: 0 } head && head.Count <= workload.Reader.Entries.Count);
        foreach (TortureNode node in cluster.Voters)
        {
            using Link link = workload.Connect(node);
            KeyCaller caller = workload.CallerOf(link);
            foreach (KeyRange keys in Requests.Parts) await RetryUntilDoneAsync($"node {node.Id} shows its keys", () => caller.RangeAsync(keys));
            await RetryUntilDoneAsync($"node {node.Id} shows its service", workload.LedgerCallerOf(link).QueryAsync);
        }

        long last = (await RetryUntilDoneAsync("the store takes a write", () => workload.CallerOf(any).PutAsync($"{Requests.Prefix}last"))).Revision;
        await UntilAsync("the last write is seen by a watch", () => Task.FromResult(history.SeenThrough >= last));
        await CompareDigestsAsync();
        return last;
    }

    /// <summary>Restores the archive's last state on a new machine, which must then have the model's keys and the service's state.</summary>
    public async Task RestoreAsync(long revision, Model keys, Ledger.Head ledger)
    {
        await UntilAsync($"the archive has revision {revision}", async () =>
            await cluster.FindLeaderAsync() is { } leader && (long?)(await leader.AskAsync("/cluster"))?["backup_revision"] >= revision);
        foreach (TortureNode node in cluster.Nodes) await node.StopAsync();
        string config = cluster.ConfigureRestored();
        await RunAsync("backup", "verify", "--from", cluster.Archive);
        await RunAsync("snapshot", "restore", "--from", cluster.Archive, "--revision", $"{revision}", "--config", config);
        cluster.Restored.Start(config, isApplication: true);
        await TortureWait.UntilAsync("the restored node is ready", cluster.Restored.IsReadyAsync, abort);

        using Link restored = workload.Connect(cluster.Restored);
        (List<Row> rows, Ledger.Head? head) = ([], null);
        await UntilAsync("the restored node answers", async () =>
        {
            (rows, head) = (await restored.Store.ScanAllAsync(Requests.All, abort).Select(Row.Of).ToListAsync(abort), await HeadAsync(restored));
            return true;
        });
        if (!rows.SequenceEqual(keys.Rows))
            throw new WrongResponseException("the restored keys differ", $"revision {revision}",
                Texts.List(keys.Rows.Except(rows)), Texts.List(rows.Except(keys.Rows)));
        if (head != ledger) throw new WrongResponseException("the restored service differs", $"revision {revision}", $"{ledger}", $"{head}");
    }

    private async Task RunAsync(params string[] arguments)
    {
        string command = $"dengine {string.Join(' ', arguments)}";
        using RealNode process = RealNode.Run([RealNode.Executable, .. arguments]);
        await TortureWait.UntilAsync($"{command} has ended", () => Task.FromResult(process.HasExited), abort);
        if (await process.WaitForExitAsync() != 0) throw new FindingException($"{command} fails: {process.Output}");
    }

    private async Task<Ledger.Head> HeadAsync(Link link) =>
        await ((DEngineClient)link.Wire).Service(Ledger.ServiceName).QueryAsync(new Ledger.ReadHead(), cancellationToken: abort);

    private async Task CompareDigestsAsync()
    {
        (long? Applied, string? Digest)[] states = [];
        await UntilAsync("all nodes have applied the same entries", async () =>
        {
            JsonNode?[] views = await Task.WhenAll(cluster.Voters.Select(node => node.AskAsync("/cluster?view=own")));
            states = [.. views.Select(view => ((long?)view?["applied_index"], (string?)view?["digest"]))];
            return states.All(state => state.Applied is not null && state.Applied == states[0].Applied);
        });
        if (states.Distinct().Count() > 1)
            throw new WrongResponseException("the replicas differ", "applied index and digest of each", "one digest", Texts.List(states));
    }

    private async Task<CallResponse> RetryUntilDoneAsync(string what, Func<Task<CallResponse>> call)
    {
        CallResponse? response = null;
        await TortureWait.UntilAsync(what, async () => (response = await call()).Outcome == Outcome.Done, abort, () => response?.Text);
        return response!;
    }

    /// <summary>Waits for a condition and retries failed requests, because a busy machine may still cause an election or a timeout.</summary>
    private Task UntilAsync(string what, Func<Task<bool>> isSo)
    {
        Exception? last = null;
        return TortureWait.UntilAsync(what, TryAsync, abort, () => last?.Message);

        async Task<bool> TryAsync()
        {
            try
            {
                return await isSo();
            }
            catch (Exception error) when (Link.ResponseOf(error) is not null)
            {
                last = error;
                return false;
            }
        }
    }
}
