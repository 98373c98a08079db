using DEngine.Protocol.Identity;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Runs;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Machines.Transactions;

/// <summary>
/// Checks the write lock once the faults have ended. Every caller completes a write and a transaction. Then all callers compete three more times, and none may
/// fail or wait too long: by themselves, after a forgotten commit, and after the holder has died. Finally, the lock must be free.
/// </summary>
internal sealed class TransactionLivenessChecker(SimulatedWorld world, TransactionWorkload workload, RecoveryDeadline deadline)
{
    private static readonly CallerIntent[] Round = [CallerIntent.Write, CallerIntent.Commit, CallerIntent.Commit];

    private TransactionHost[] Serving => world.LeaderOr(-1) is >= 0 and var leader
        ? [.. workload.Hosts.Where(host => SettledClusterChecker.IsServing(world, host.Node, world.Nodes[leader]) && !host.Node.HasDiverged)]
        : [];

    private IEnumerable<TransactionCaller> Callers => Serving.SelectMany(host => host.Callers);

    /// <exception cref="StuckException">A caller has failed or makes no progress, or the lock stays held.</exception>
    public void Run()
    {
        AwaitQuiet();
        Await(() => Settlement.AtRest(world) ? null : "LIVE not at rest");
        if (world.Members.Level < FeatureLevel.Seventh) return;
        CompleteAll();
        Compete("without a fault", holderDies: null);
        Compete("after a forgotten commit", holderDies: false);
        Compete("after the holder has died", holderDies: true);
    }

    /// <summary>Waits until no caller is busy, apart from those that <see cref="MayWaitForever"/>, and the lock is free.</summary>
    public void AwaitQuiet() => Await(() =>
        workload.Hosts.FirstOrDefault(host => !MayWaitForever(host) && host.Callers.Any(caller => caller.IsBusy)) is { } busy
            ? $"LIVE a transaction or write on {busy.Node.Id} does not end"
            : Array.Find(Serving, host => host.Coordinator.View.Lock.Holder is not null) is { } held
                ? $"LIVE the write lock stays held: {held.Coordinator.View.Lock.Holder}"
                : null);

    /// <summary>A write has no timeout while its replica works on it. A node that gets no entries never learns that an endless one is canceled.</summary>
    private bool MayWaitForever(TransactionHost host) =>
        !host.Node.IsResponsiveAt(world.Queue.Now) || (host.Node.DatabaseThread?.EndlessIndex is not null && !Serving.Contains(host));

    private void Await(Func<string?> findPending) => deadline.Await(() => Settlement.FindUnserved(world) ?? findPending());

    private void CompleteAll()
    {
        HashSet<TransactionCaller> asked = [];
        Await(() =>
        {
            string? pending = null;
            foreach (TransactionCaller caller in Callers.Where(caller => asked.Add(caller) || caller.IsBusy || caller.Failure is not null))
            {
                pending = $"LIVE a caller does not complete a write and a transaction: {caller.Failure ?? "it waits"}";
                if (!caller.IsBusy) caller.Assign(CallerIntent.Write, CallerIntent.Commit);
            }

            return pending;
        });
        AwaitQuiet();
    }

    /// <summary>Makes all callers run a write and two transactions. None may fail, unless the cluster is disturbed meanwhile.</summary>
    /// <param name="situation">The words for a failure's message.</param>
    /// <param name="holderDies">Whether the holder of an open transaction dies or only forgets to commit, or null if no transaction is open.</param>
    public void Compete(string situation, bool? holderDies)
    {
        (long term, int disturbances, TransactionHost[] hosts) = (world.HighestTerm(), workload.Disturbances, Serving);
        if (hosts.Sum(host => host.Callers.Count) < 2 || (holderDies == true && hosts.Length < 2)) return;
        TransactionHost holder = hosts[(int)(world.States.LastIndex % hosts.Length)];
        if (holderDies is not null)
        {
            holder.Callers[0].Assign(CallerIntent.Forget);
            world.RunUntil(world.Queue.Now + deadline.Limit, () => holder.Coordinator.Open is not null || !holder.Callers[0].IsBusy || !holder.IsAlive);
        }

        if (holderDies == true) holder.Stop();
        TransactionCaller[] competing = [.. hosts.Where(host => host.IsAlive).SelectMany(host => host.Callers).Where(caller => !caller.IsBusy)];
        foreach (TransactionCaller caller in competing) caller.Assign(Round);
        AwaitQuiet();
        bool wasCalm = world.HighestTerm() == term && workload.Disturbances == disturbances;
        if (wasCalm && Array.Find(competing, caller => caller.Failure is not null) is { } failed)
            throw new StuckException($"TXN a caller fails in a healthy cluster {situation}: {failed.Failure}");
        if (wasCalm) world.Contents.RecordMax(Quantity.CalmLockRounds, world.Contents[Quantity.CalmLockRounds] + 1);
    }
}
