namespace DEngine.Server.Tests.Torture.Faults;

/// <summary>
/// Injects the torture test's faults. Each family of faults, such as kills or partitions, has its own loop with random pauses, called a
/// lane. The lanes run concurrently, so faults overlap by chance. Each fault is undone by the lane that injected it.
/// </summary>
/// <param name="cluster">The cluster under test.</param>
/// <param name="tally">Counts faults and overlaps.</param>
/// <param name="note">Gets a line when a fault begins or ends.</param>
/// <param name="abort">Cancelled when the run has failed.</param>
internal sealed class Nemesis(TortureCluster cluster, Tally tally, Action<string> note, CancellationToken abort)
{
    private const string Kill = "kill", Freeze = "freeze", Partition = "partition", FullDisk = "full disk", Members = "members";

    /// <summary>The kinds of fault in each lane. A lane cycles through its kinds, so that even a short run covers many of them.</summary>
    private static readonly Dictionary<string, string[]> Kinds = new()
    {
        [Kill] = ["kill of one", "kill of two", "kill of one", "kill of all"],
        [Freeze] = ["freeze of one", "freeze of two", "freeze of one"],
        [Partition] = ["isolated node", "node that hears nothing", "node that is not heard", "random links"],
        [FullDisk] = ["one full disk", "two full disks"],
        [Members] = ["replaced disk", "moved voter", "transfer"],
    };

    private readonly MemberChanges _members = new(cluster, abort);
    private readonly HashSet<string> _active = [], _lanesWithAFault = [];

    public static IEnumerable<string> LanesOf(TorturePlan plan) => Kinds.Keys.Where(lane => lane != FullDisk || plan.FullDiskSkipReason is null);

    /// <summary>The faults and overlaps that a long run must have counted.</summary>
    public static IEnumerable<(string Group, string Name)> ExpectedOf(TorturePlan plan) =>
        LanesOf(plan).SelectMany(lane => Kinds[lane].Select(kind => (Tally.Faults, kind))
        .Concat(LanesOf(plan).Where(other => other != lane).Select(other => (Tally.Overlaps, Pair(lane, other))))).Distinct();

    /// <summary>Runs one lane until it is stopped, and injects at least one fault.</summary>
    public async Task RunAsync(string lane, Random random, TimeSpan pauseMax, CancellationToken stop)
    {
        int turn = random.Next(Kinds[lane].Length);
        while (true)
        {
            await Task.Delay(pauseMax * random.NextDouble(), stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            abort.ThrowIfCancellationRequested();
            lock (_active)
            {
                if (stop.IsCancellationRequested && _lanesWithAFault.Contains(lane)) return;
            }

            await InjectAsync(lane, Kinds[lane][turn++ % Kinds[lane].Length], random,
                TimeSpan.FromSeconds(Math.Min(8, pauseMax.TotalSeconds / 2) * random.NextDouble()));
        }
    }

    private static string Pair(string lane, string other) => string.Join(" + ", new[] { lane, other }.Order(StringComparer.Ordinal));

    private async Task InjectAsync(string lane, string kind, Random random, TimeSpan duration)
    {
        int count = kind.Contains("all", StringComparison.Ordinal) ? cluster.Nodes.Count : kind.Contains("two", StringComparison.Ordinal) ? 2 : 1;
        TortureNode[] victims = (await RankVictimsAsync(random, onlyVoters: lane == Members))[..count];
        long leftBytes = random.Next(3) * (4L << 20);
        Func<Task> lasting = () => During(() => Task.Delay(duration, abort));
        await (lane switch
        {
            Kill => WithProcessesAsync(victims, node => node.StopAsync(), lasting, node => Task.Run(() => cluster.Start(node))),
            Freeze => WithProcessesAsync(victims, node => node.SignalAsync("STOP"), lasting, node => node.SignalAsync("CONT")),
            Partition => CutAsync(kind, victims[0].Id, random, lasting),
            FullDisk => FillAsync(victims, leftBytes, lasting),
            _ => During(() => kind switch
            {
                "replaced disk" => _members.ReplaceAsync(victims[0]),
                "moved voter" => _members.MoveAsync(victims[0]),
                _ => cluster.RunAdminCommandAsync("transfer", $"{victims[0].Id}"),
            }),
        });

        async Task During(Func<Task> fault)
        {
            lock (_active)
            {
                foreach (string other in _active) tally.Add(Tally.Overlaps, Pair(lane, other));
                _active.Add(lane);
                _lanesWithAFault.Add(lane);
            }

            tally.Add(Tally.Faults, kind);
            note($"{kind} begins at node {string.Join(", ", victims.Select(node => node.Id))}{(lane == FullDisk ? $", with {leftBytes} bytes left" : "")}");
            await fault();
            lock (_active) _active.Remove(lane);
            note($"{kind} ends");
        }
    }

    /// <summary>
    /// Orders the nodes as candidates for a fault. The leader is first half of the time. Nodes that are down or frozen are last, so that the new
    /// fault overlaps the current one and does not wait for it.
    /// </summary>
    private async Task<TortureNode[]> RankVictimsAsync(Random random, bool onlyVoters)
    {
        TortureNode[] nodes = [.. onlyVoters ? cluster.Voters : cluster.Nodes];
        random.Shuffle(nodes);
        TortureNode? leader = random.Next(2) == 0 ? await cluster.FindLeaderAsync() : null;
        return [.. nodes.OrderBy(node => node == leader ? 0 : node.IsUp && node.ProcessLock.CurrentCount > 0 ? 1 : 2)];
    }

    /// <summary>The nodes' locks are taken in id order, so that two faults cannot deadlock.</summary>
    private async Task WithProcessesAsync(TortureNode[] victims, Func<TortureNode, Task> harm, Func<Task> lasting, Func<TortureNode, Task> heal)
    {
        foreach (TortureNode node in victims.OrderBy(node => node.Id)) await node.ProcessLock.WaitAsync(abort);
        TortureNode[] running = [.. victims.Where(node => node.IsUp)];
        await Task.WhenAll(running.Select(harm));
        if (running.Length > 0) await lasting();
        await Task.WhenAll(running.Select(heal));
        foreach (TortureNode node in victims) node.ProcessLock.Release();
    }

    private async Task CutAsync(string kind, int victim, Random random, Func<Task> lasting)
    {
        foreach (TortureNode receiver in cluster.Nodes)
        {
            int[] senders = [.. cluster.Nodes.Select(node => node.Id).Where(sender => sender != receiver.Id && kind switch
            {
                "isolated node" => sender == victim || receiver.Id == victim,
                "node that hears nothing" => receiver.Id == victim,
                "node that is not heard" => sender == victim,
                _ => random.Next(3) == 0,
            })];
            receiver.Proxy.Cut(senders);
            if (senders.Length > 0) note($"node {receiver.Id} does not hear {string.Join(", ", senders)}");
        }

        await lasting();
        foreach (TortureNode node in cluster.Nodes) node.Proxy.Cut();
    }

    private async Task FillAsync(TortureNode[] victims, long leftBytes, Func<Task> lasting)
    {
        foreach (TortureNode node in victims) await node.DiskLock.WaitAsync(abort);
        await Task.WhenAll(victims.Select(node => node.Volume.FillAsync(leftBytes)));
        await lasting();
        foreach (TortureNode node in victims)
        {
            node.Volume.FreeUpSpace();
            node.DiskLock.Release();
        }
    }
}
