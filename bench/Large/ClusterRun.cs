using DEngine.Bench.Cluster;
using DEngine.Bench.Etcd.Systems;

namespace DEngine.Bench.Large;

/// <summary>Operates three nodes under steady writes: one follower is down for a while, the other is replaced, and a backup is saved and restored.</summary>
internal sealed class ClusterRun : IDisposable
{
    private const int Nodes = 3, Leader = 0, Killed = 1, Replaced = 2;

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(20), Undisturbed = TimeSpan.FromSeconds(5);

    private readonly LargeOptions _options;
    private readonly DirectoryInfo _data;
    private readonly NodeGroup _group;
    private readonly WrittenKeys _ledger;
    private readonly LargeStoreClient _client;
    private readonly PacedLoad _load;
    private readonly StepTable _steps;
    private readonly OperatedCluster _cluster;
    private readonly List<string> _failures = [];
    private long _term;
    private bool _hasSeenNoTransfer;

    private ClusterRun(LargeOptions options, DirectoryInfo data)
    {
        _options = options;
        _data = data;
        _group = new NodeGroup(options.Server, data, Nodes) { StartupTimeout = WaitTimeout };
        _ledger = WrittenKeys.OfLargeValues(options.DataMb);
        _client = new LargeStoreClient(_group.Endpoints[Leader]);
        _load = new PacedLoad(_client, _ledger, options.PutsPerSecond);
        _steps = new StepTable(_load);
        _cluster = new OperatedCluster(options.Server, _group, _steps, "node");
    }

    private string Backup => Path.Combine(_data.FullName, "backup.snap");

    /// <summary>
    /// Runs all steps, and returns the failures. The run continues after an unexpected election or snapshot transfer, and ends at any other failure.
    /// </summary>
    public static async Task<IReadOnlyList<string>> RunAsync(LargeOptions options, DirectoryInfo data, CancellationToken cancellationToken)
    {
        using var run = new ClusterRun(options, data);
        StepTable.WriteHeader();
        if (await Failures.OfAsync(run._group, () => run.RunStepsAsync(cancellationToken), cancellationToken) is { } failure) run.Fail(failure);
        Console.WriteLine();
        Console.WriteLine($"{run._ledger.Puts:N0} puts were acknowledged, and {run._client.Retries:N0} \"overloaded\" responses were retried.");
        if (run._hasSeenNoTransfer)
            Console.WriteLine("WARNING: the emptied node logged no received snapshot. It got the whole log, or this benchmark cannot see transfers.");
        return run._failures;
    }

    public void Dispose()
    {
        _cluster.Dispose();
        _steps.Dispose();
        _client.Dispose();
        _group.Dispose();
    }

    private async Task RunStepsAsync(CancellationToken cancellationToken)
    {
        await _steps.RunAsync("start", async () =>
        {
            await _cluster.StartAsync(cancellationToken);
            await _group.MakeFirstNodeLeaderAsync(cancellationToken);
            _term = (await _cluster.ViewAsync(Leader, cancellationToken)).Term;
        });
        await StepAsync($"fill {_ledger.Keys:N0} keys", FillAsync, cancellationToken);
        WrittenKeys saved = await UnderLoadAsync(OperateAsync, cancellationToken);
        for (int node = 0; node < Nodes; node++)
            await StepAsync($"verify every key on node {node + 1}", stop => _cluster.VerifyAsync(node, _ledger, stop), cancellationToken);

        // Stop the cluster and delete its data, so that the restored node gets the disk and the cores.
        for (int node = 0; node < Nodes; node++) _group.Kill(node);
        for (int node = 0; node < Nodes; node++) Directory.Delete(_cluster.DataOf(node), recursive: true);
        await RestoreAsync(saved, cancellationToken);
    }

    /// <summary>
    /// Fills the store, and waits for all nodes to catch up. A follower that the fill left behind would otherwise need a snapshot for that reason, and not
    /// because it was down.
    /// </summary>
    private async Task FillAsync(CancellationToken cancellationToken)
    {
        await new BulkLoad(_client, _ledger).FillAsync(0, _ledger.Keys, cancellationToken);
        for (int node = 0; node < Nodes; node++) await _cluster.CatchUpAsync(node, cancellationToken);
    }

    /// <summary>Runs the work under steady writes. A failure of the writes cancels the work, and vice versa.</summary>
    private async Task<WrittenKeys> UnderLoadAsync(Func<CancellationToken, Task<WrittenKeys>> work, CancellationToken cancellationToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task writing = _load.RunAsync(stop.Token);
        Task<WrittenKeys> working = work(stop.Token);
        if (!(await Task.WhenAny(writing, working)).IsCompletedSuccessfully) await stop.CancelAsync();
        _load.Stop();
        await Task.WhenAll(writing, working);
        _load.Take();
        return await working;
    }

    /// <summary>Performs the operator's steps, and returns the versions that the backup may contain.</summary>
    private async Task<WrittenKeys> OperateAsync(CancellationToken cancellationToken)
    {
        await StepAsync("steady writes", stop => Task.Delay(Undisturbed, stop), cancellationToken);
        await StepAsync($"node {Killed + 1} is killed and stays down", KillAsync, cancellationToken);
        await StepAsync($"node {Killed + 1} starts and catches up", ReturnAsync, cancellationToken);
        await StepAsync($"node {Replaced + 1} is emptied and replaced", ReplaceAsync, cancellationToken);
        return await _ledger.TrackBackupAsync(
            () => StepAsync("save a backup", stop => _cluster.CommandAsync("snapshot save", [Backup, .. _cluster.AtLeader], stop), cancellationToken));
    }

    private Task KillAsync(CancellationToken cancellationToken)
    {
        _group.Kill(Killed);
        return Task.Delay(TimeSpan.FromSeconds(_options.DownSeconds), cancellationToken);
    }

    private async Task ReturnAsync(CancellationToken cancellationToken)
    {
        int transfers = _cluster.TransfersTo(Killed);
        await _cluster.StartAsync(cancellationToken);
        await _cluster.CatchUpAsync(Killed, cancellationToken);
        if (_cluster.TransfersTo(Killed) > transfers) Fail("The node received a snapshot instead of catching up from the log.");
    }

    private async Task ReplaceAsync(CancellationToken cancellationToken)
    {
        _group.Kill(Replaced);
        int transfers = _cluster.TransfersTo(Replaced);
        await _cluster.CommandAsync("reset", ["--data-dir", _cluster.DataOf(Replaced), "--yes"], cancellationToken);
        await _cluster.StartAsync(cancellationToken);
        await _cluster.CommandAsync("replace", [$"{Replaced + 1}", .. _cluster.AtLeader], cancellationToken);
        await _cluster.CatchUpAsync(Replaced, cancellationToken);
        long voters = (await _cluster.ViewAsync(Leader, cancellationToken)).Voters;
        if (voters != Nodes) Fail($"The cluster has {voters} voters.");

        // An empty node needs a snapshot transfer unless the leader still has its entire log. If no transfer is detected here, none would have been detected
        // during the catch-up either.
        if (_cluster.TransfersTo(Replaced) == transfers) _hasSeenNoTransfer = true;
    }

    private async Task RestoreAsync(WrittenKeys saved, CancellationToken cancellationToken)
    {
        using var group = new NodeGroup(_options.Server, _data, 1) { StartupTimeout = WaitTimeout };
        using var restored = new OperatedCluster(_options.Server, group, _steps, "restored node");
        if (await Failures.OfAsync(group, StepsAsync, cancellationToken) is { } failure) Fail(failure);

        async Task StepsAsync()
        {
            await _steps.RunAsync(
                $"restore the backup of {new FileInfo(Backup).Length / 1e6:N0} MB",
                () => restored.CommandAsync("snapshot restore", [Backup, "--data-dir", restored.DataOf(0)], cancellationToken));
            await _steps.RunAsync("start the restored node", () => restored.StartAsync(cancellationToken));
            await _steps.RunAsync("verify every key on the restored node", () => restored.VerifyAsync(0, saved, cancellationToken));
        }
    }

    /// <summary>Runs a step, and checks that no election happened. Every election raises the term, even one that the same node wins.</summary>
    private Task StepAsync(string name, Func<CancellationToken, Task> step, CancellationToken cancellationToken) => _steps.RunAsync(name, async () =>
    {
        await step(cancellationToken);
        _group.ThrowIfEnded();
        NodeView view = await _cluster.ViewAsync(Leader, cancellationToken);
        if (view.Term != _term) Fail($"There was an election: the term went from {_term} to {view.Term}.");
        else if (!view.Leads) Fail($"Node {Leader + 1} is not the leader.");
        _term = view.Term;
    });

    private void Fail(string text) => _failures.Add($"in the step \"{_steps.Current}\": {text}");
}
