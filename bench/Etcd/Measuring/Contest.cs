using DEngine.Bench.Etcd.Reporting;
using DEngine.Bench.Etcd.Systems;
using DEngine.Bench.Etcd.Workloads;
using DEngine.Bench.Statistics;

namespace DEngine.Bench.Etcd.Measuring;

/// <summary>A cluster and the load that it gets in a <see cref="Contest"/>.</summary>
/// <param name="Cluster">The cluster's processes.</param>
/// <param name="Load">The contest's case, or one that it is compared with.</param>
/// <param name="IsNew">Whether the cluster has not been started yet.</param>
internal sealed record Entrant(LoadedCluster Cluster, LoadCase Load, bool IsNew)
{
    /// <summary>
    /// The entrant's group. Entrants in the same group get the same number of requests. DEngine's clusters share one group, but etcd is separate because it
    /// would take ten times as long for that many requests.
    /// </summary>
    public string WorkGroup => Load is { IsOurs: true, IsLocal: false } ? "ours" : Load.Name;
}

/// <summary>
/// Runs one load case on each build, together with the cases that it is compared with. In each round, every cluster gets one short turn, in random order.
/// DEngine's clusters get the same work from startup onward, so their checkpoints, compactions and garbage collections occur at the same points.
/// </summary>
internal sealed class Contest(LoadCase subject, IReadOnlyList<Entrant> entrants, EtcdOptions options, DirectoryInfo data, Results results)
{
    /// <summary>
    /// The minimum number of requests for each caller in a turn. Callers start and stop together, so with fewer requests the ramp-up and ramp-down would
    /// dominate the rate.
    /// </summary>
    private const int RequestsPerCallerMin = 10;

    private const int FillCallers = 100;

    /// <summary>The fraction of the warm-up that is used for a cluster that has already run another case, or whose only JIT is in its load generator.</summary>
    private const double ShortWarmUp = 0.3;

    /// <summary>The number of requests in one turn, keyed by <see cref="Entrant.WorkGroup"/>.</summary>
    private readonly Dictionary<string, int> _requests = entrants.DistinctBy(entrant => entrant.WorkGroup)
        .ToDictionary(entrant => entrant.WorkGroup, entrant => RequestsAt(entrant.Load, perSecond: entrant.Load.IsLocal ? 100_000 : 300));

    private readonly Dictionary<Entrant, TimeSpan?> _pausedBefore = [];

    /// <summary>The size of a turn that fills a cluster. Until their code is optimized, nodes can take half a minute for 20,000 orders.</summary>
    private int FillKeysPerTurn => subject.Operation == LoadOperation.Order ? 2_000 : 20_000;

    private IEnumerable<LoadedCluster> Clusters => entrants.Select(entrant => entrant.Cluster).Distinct();

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        Entrant[] fresh = [.. entrants.Where(entrant => entrant.IsNew)];
        if (fresh.Length > 0) results.Announce($"{subject.Name}: starting and filling {fresh.Length} clusters");
        await Task.WhenAll(fresh.Select(entrant => entrant.Cluster.StartAsync(cancellationToken)));
        await FillAsync(fresh, cancellationToken);
        await MeasureKeysAsync(cancellationToken);
        if (options.FillsHistory) await FillHistoryAsync([.. fresh.Where(entrant => entrant.Load.IsOurs)], cancellationToken);
        results.Announce($"{subject.Name}: warming up");
        await WarmUpAsync(cancellationToken);

        // The CPU time of background work that is left after the last measured turn is added to the results, so the warm-up's own must finish first.
        await SettleAsync(cancellationToken);
        results.Announce($"{subject.Name}: measuring");
        Dictionary<Entrant, List<Sample>> turns = entrants.ToDictionary(entrant => entrant, _ => new List<Sample>());
        foreach (Entrant entrant in entrants) _pausedBefore[entrant] = await entrant.Cluster.PauseTimeAsync(cancellationToken);
        bool measuresMachine = Catalog.Ratios.Any(ratio => ratio.Ours == subject.Name && ratio.Theirs == Catalog.Machine);
        int rounds = subject.Operation == LoadOperation.Order ? FitToSnapshotIntervals() : options.Turns;
        for (int round = 1; round <= rounds; round++)
        {
            if (measuresMachine) results.Add(MachineLimit.Measure(data) with { Contest = subject.Name, Round = round });
            foreach (Entrant entrant in Turns.Shuffled(entrants)) turns[entrant].Add(await TakeTurnAsync(entrant, cancellationToken) with { Round = round });
        }

        foreach (Entrant entrant in entrants) await FinishAsync(entrant, turns[entrant], cancellationToken);
    }

    private static int RequestsAt(LoadCase load, double perSecond) => load.Operation == LoadOperation.Paced
        ? (int)(LoadCase.PacedPerSecond * Turns.Seconds)
        : Math.Max(RequestsPerCallerMin * load.Callers, (int)(perSecond * Turns.Seconds));

    /// <summary>
    /// Adjusts the size of a turn so that the turns add up to a whole number of the service's snapshot intervals, and returns the number of rounds. A snapshot
    /// of the service takes seconds, so a cluster that took one more than another would appear much slower.
    /// </summary>
    private int FitToSnapshotIntervals()
    {
        string group = entrants[0].WorkGroup;
        int requests = (int)Math.Ceiling((double)options.Turns * _requests[group] / Shop.SnapshotInterval) * Shop.SnapshotInterval;
        int rounds = requests / _requests[group];
        _requests[group] = requests / rounds;
        return rounds;
    }

    private Task<TimeSpan[]> SettleAsync(CancellationToken cancellationToken) =>
        Task.WhenAll(Clusters.Select(cluster => cluster.SettleAsync(cancellationToken)));

    private async Task<Sample> TakeTurnAsync(Entrant entrant, CancellationToken cancellationToken) =>
        await entrant.Cluster.TakeTurnAsync(entrant.Load, _requests[entrant.WorkGroup], firstKey: null, cancellationToken) with { Contest = subject.Name };

    /// <summary>Fills the new clusters. They take turns here too, so that no cluster is suspended for as long as its election timeout.</summary>
    private async Task FillAsync(Entrant[] fresh, CancellationToken cancellationToken)
    {
        for (int first = 0; fresh.Any(entrant => first < entrant.Load.Keys); first += FillKeysPerTurn)
        {
            foreach (Entrant entrant in fresh)
            {
                if (first >= entrant.Load.Keys) await entrant.Cluster.IsFirstNodeLeaderAsync(cancellationToken);
                else await PutAsync(entrant, first, cancellationToken);
            }
        }
    }

    private async Task FillHistoryAsync(Entrant[] fresh, CancellationToken cancellationToken)
    {
        for (bool isFull = false; !isFull;)
        {
            isFull = true;
            foreach (Entrant entrant in fresh)
            {
                await PutAsync(entrant, firstKey: null, cancellationToken);
                isFull = isFull && await entrant.Cluster.HasCompactedAsync(cancellationToken);
            }
        }
    }

    private async Task PutAsync(Entrant entrant, int? firstKey, CancellationToken cancellationToken)
    {
        LoadCase load = entrant.Load;
        int keysEach = load.IsWorkload ? Fill.KeysOfRequest(load) : 1;
        LoadCase puts = load.IsWorkload
            ? load with { Operation = LoadOperation.Fill, Callers = Fill.Callers }
            : load with { Operation = LoadOperation.Put, Callers = FillCallers };
        Sample turn = await entrant.Cluster.TakeTurnAsync(puts, Math.Min(FillKeysPerTurn, load.Keys) / keysEach, firstKey / keysEach, cancellationToken);
        if (turn.Failed > 0) throw new IOException($"The cluster of {entrant.Cluster.Product.Label(subject.Name)} could not be filled. {turn.Error}");
    }

    /// <summary>Measures the memory for each additional key, if a build has two clusters with different numbers of keys.</summary>
    private async Task MeasureKeysAsync(CancellationToken cancellationToken)
    {
        foreach (Entrant large in entrants.Where(entrant => entrant.Load.Name == Catalog.GrowthLarge))
        {
            double bytes = await large.Cluster.ResidentBytesAsync(cancellationToken);
            if (entrants.FirstOrDefault(other => other.Load != large.Load && other.Cluster.Product.Build == large.Cluster.Product.Build) is not { } small)
                continue;
            bytes = (bytes - await small.Cluster.ResidentBytesAsync(cancellationToken)) / (large.Load.Keys - small.Load.Keys);
            var figures = new Dictionary<string, double> { [Figure.BytesPerKey] = bytes - LoadCallers.Keys.Bytes[0].Length - LoadCallers.Keys.Value.Length };
            results.Add(new Sample(large.Cluster.Product.Label(large.Load.Name), figures, OthersShare: 0) { Contest = subject.Name, Round = 1 });
        }
    }

    /// <summary>Gives the JIT time to finish, and determines the number of requests in a turn.</summary>
    private async Task WarmUpAsync(CancellationToken cancellationToken)
    {
        IGrouping<string, Entrant>[] groups = [.. entrants.GroupBy(entrant => entrant.WorkGroup)];
        int roundsMax = groups.Max(RoundsOf);
        for (int round = 0; round < roundsMax; round++)
        {
            // The JIT compiles a hot method twice, in the background, and a busy machine would hold that up.
            if (round == roundsMax / 2) await SettleAsync(cancellationToken);
            foreach (IGrouping<string, Entrant> group in groups.Where(group => round >= roundsMax - RoundsOf(group)))
            {
                List<Sample> turns = [];
                foreach (Entrant entrant in group) turns.Add(await TakeTurnAsync(entrant, cancellationToken));
                results.Add(turns);
                if (turns.All(turn => turn.Failed == 0)) _requests[group.Key] = RequestsAt(group.First().Load, Figure.Of(turns, Figure.PerSecond));
            }
        }

        // The first two rounds only find the size of a turn.
        int RoundsOf(IEnumerable<Entrant> group) =>
            2 + (int)(options.WarmUp / Turns.Seconds * (group.Any(entrant => entrant is { IsNew: true, Load.Api: not (Api.Etcd or Api.EtcdTls) })
                ? 1
                : ShortWarmUp));
    }

    private async Task FinishAsync(Entrant entrant, List<Sample> turns, CancellationToken cancellationToken)
    {
        LoadedCluster cluster = entrant.Cluster;
        long requests = (long)_requests[entrant.WorkGroup] * turns.Count;
        TimeSpan left = await cluster.SettleAsync(cancellationToken);
        bool leads = await cluster.IsFirstNodeLeaderAsync(cancellationToken);
        Sample[] charged = [.. turns.Select(turn => LoadedCluster.Charge(turn, entrant.Load, left.TotalSeconds / requests) with { LeaderChanged = !leads })];

        // Querying the GC pauses costs a node some work, so they are measured only for all turns together, and have no error estimate.
        if (!entrant.Load.IsLocal && await cluster.PauseTimeAsync(cancellationToken) - _pausedBefore[entrant] is { } paused)
            charged[0] = charged[0].With(Figure.PauseUs, paused.TotalMicroseconds / requests);
        results.Add(charged);
        string history = !entrant.Load.IsOurs ? "" : await cluster.HasCompactedAsync(cancellationToken) ? ", history compacted" : ", history still growing";
        TerminalReport.WriteProgress(results, charged, $"{requests:N0} requests, {left.TotalMilliseconds:0} ms of CPU left over{history}");
    }
}
