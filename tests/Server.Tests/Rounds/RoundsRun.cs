using System.Diagnostics;
using DEngine.Server.Tests.Processes;
using DEngine.Simulation.Checking;
using DEngine.Simulation.Checking.Histories;

namespace DEngine.Server.Tests.Rounds;

/// <summary>Three real nodes of one mode under load from eight clients, round after round; each round is judged. Says what it does as it goes.</summary>
internal sealed class RoundsRun : IAsyncDisposable
{
    private static readonly int[] Nodes = [1, 2, 3];

    private readonly RoundsPlan _plan;
    private readonly StorageMode _mode;
    private readonly Action<string> _say;
    private readonly int _modeIndex;
    private readonly Random _faults;
    private readonly RealCluster _cluster;
    private readonly NodeEyes _eyes;
    private readonly DirectoryFaults _directories;
    private readonly SharedHistory _history = new();
    private readonly List<IStoreClient> _ways = [];

    /// <param name="plan">Of one mode.</param>
    /// <param name="say">Told a line for each round, and what was judged in the end.</param>
    public RoundsRun(RoundsPlan plan, Action<string> say)
    {
        _plan = plan;
        _mode = plan.Modes.Single();
        _say = say;
        _modeIndex = StorageMode.All.ToList().IndexOf(_mode);
        _faults = new Random((plan.Seed * 31) + _modeIndex);
        _cluster = new RealCluster(_mode.Settings + RealCluster.DefaultTimeouts);
        _eyes = new NodeEyes(_cluster);
        _directories = new DirectoryFaults(_cluster, _eyes, _history);
    }

    /// <summary>Operations asked for so far.</summary>
    public long Operations => _history.CountOf(HistoryEventType.Invoke);

    /// <summary>The whole run; the history is in <paramref name="historyPath"/> then. Ends at the first round that is refused.</summary>
    public async Task<Judgement> RunAsync(string historyPath)
    {
        _say($"{_mode.Name}, seed {_plan.Seed}: {_plan.Rounds} rounds of {string.Join(", ", _plan.Faults).ToLowerInvariant()}, "
            + $"8 clients, {_plan.Operations} operations a round at least");
        long start = Stopwatch.GetTimestamp();
        foreach (int node in Nodes) _cluster.Start(node);
        _ = await _cluster.LeaderAsync();
        LoadClient[] clients = Connect();
        for (int round = 1; round <= _plan.Rounds; round++)
        {
            Judgement judged = await RoundAsync(round, clients);
            if (judged.IsGood) continue;
            _history.WriteTo(historyPath);
            _say($"round {round} is refused: {judged}");
            return judged;
        }

        TimeSpan loaded = Stopwatch.GetElapsedTime(start);
        await Task.WhenAll(clients.Select((client, i) => client.ReadAllAsync(_history.Keys.Where((_, k) => k % clients.Length == i))));
        _history.WriteTo(historyPath);
        long judging = Stopwatch.GetTimestamp();
        Judgement judgement = Judgement.Of(historyPath, _history.Acknowledged, await ScanAsync("unique/")) with { Difference = await _eyes.FindDifferenceAsync() };
        _say($"{_mode.Name}: {_history.CountOf(HistoryEventType.Invoke)} operations in {loaded.TotalSeconds:0.0} s: {_history.CountOf(HistoryEventType.Ok)} ok, "
            + $"{_history.CountOf(HistoryEventType.Fail)} fail, {_history.CountOf(HistoryEventType.Info)} unknown; "
            + $"{_history.Acknowledged.Count} keys were written once and acknowledged, {judgement.Lost.Count} of them lost at any of the nodes");
        _say($"{_mode.Name}: {judgement} (judged in {Stopwatch.GetElapsedTime(judging).TotalSeconds:0.0} s)");
        return judgement;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (IStoreClient way in _ways) await way.DisposeAsync();
        _eyes.Dispose();
        _cluster.Dispose();
    }

    /// <summary>Two that know every node, and for each node one native client and one over HTTP that talk to it alone.</summary>
    private LoadClient[] Connect()
    {
        IReadOnlyList<string> all = _cluster.Addresses;
        _ways.Add(new NativeStoreClient(all, TimeSpan.FromSeconds(5)));
        _ways.Add(new NativeStoreClient(all, TimeSpan.FromSeconds(1)));
        foreach (string one in all)
        {
            _ways.Add(new NativeStoreClient([one], TimeSpan.FromSeconds(2)));
            _ways.Add(new HttpStoreClient(one));
        }
        return [.. _ways.Select((way, process) => new LoadClient(process, (_plan.Seed * 31) + process, way, _history))];
    }

    private async Task<Judgement> RoundAsync(int round, LoadClient[] clients)
    {
        long start = Stopwatch.GetTimestamp();
        long before = Operations;
        _history.BeginRound();
        using CancellationTokenSource stop = new();
        Task load = Task.WhenAll(clients.Select(client => Task.Run(() => client.RunAsync(round, stop.Token))));
        await Task.Delay(_faults.Next(300, 900));
        _ = await _cluster.LeaderAsync();
        string what = "";
        string? finding = null;
        try
        {
            what = await BefallAsync(round);
            Task<TimeSpan> firstWrite = _history.FirstWriteFromNow();
            if (await Task.WhenAny(firstWrite, load).WaitAsync(RealCluster.Patience) == load) await load;
            while (Operations - before < _plan.Operations && !load.IsCompleted) await Task.Delay(20);
        }
        catch (FindingException found)
        {
            finding = found.Message;
        }

        await stop.CancelAsync();
        await load.WaitAsync(RealCluster.Patience);
        LinearizabilityResult linearizability = LinearizabilityChecker.Check(_history.OfRound(), LinearizabilityModel.KeyValue);
        Judgement judgement = finding is null
            ? new(linearizability, Judgement.FindLost(_history.AcknowledgedInRound, await ScanAsync($"unique/{round}/"))) { Difference = await _eyes.FindDifferenceAsync() }
            : new(linearizability, []) { Finding = finding };
        _say($"{_mode.Name} round {round}/{_plan.Rounds}: {what}; {Operations - before} operations, {(judgement.IsGood ? "linearizable, nothing lost, digests equal" : "REFUSED")}; "
            + $"{Stopwatch.GetElapsedTime(start).TotalSeconds:0.0} s");
        return judgement;
    }

    private async Task<IReadOnlyList<IReadOnlyDictionary<string, string>>> ScanAsync(string prefix)
    {
        List<IReadOnlyDictionary<string, string>> found = [];
        foreach (int node in Nodes) found.Add(await _eyes.ScanAsync(node, prefix));
        return found;
    }

    /// <summary>What befalls which nodes, from its beginning until all is well again; in words.</summary>
    private async Task<string> BefallAsync(int round)
    {
        int down = _faults.Next(100, 1600);
        int[] order = [.. Nodes];
        _faults.Shuffle(order);

        // In turn, so that few rounds meet many faults; modes that share the rounds begin at different ones.
        RoundFault fault = _plan.Faults[((_modeIndex * _plan.Rounds) + round - 1) % _plan.Faults.Count];
        switch (fault)
        {
            case RoundFault.Swap:
                await _directories.SwapAsync(order[0], order[1]);
                return $"swapped the directories of node {order[0]} and {order[1]}";
            case RoundFault.Copy:
                await _directories.CopyAsync(to: order[0], from: order[1], third: order[2], down);
                return $"gave node {order[0]} a copy of the directory of node {order[1]}";
            case RoundFault.Rollback:
                await _directories.RollBackAsync(order[0], third: order[2], down);
                return $"took the directory of node {order[0]} back to what it was";
            default:
                throw new InvalidOperationException($"unknown fault {fault}");
        }
    }
}
