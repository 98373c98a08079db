using System.Collections.Immutable;
using DEngine.Core.Nodes;
using DEngine.Simulation.Exemptions;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Model;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Runs;

/// <summary>
/// Checks that an idle store maintains itself: its leases expire although the leader keeps changing, and its history shrinks to within its bounds.
/// </summary>
internal static class StoreMaintenanceChecker
{
    /// <summary>
    /// The time between leadership transfers. It is shorter than the longer leases, which would never expire if each new leader restarted them.
    /// </summary>
    private static readonly TimeSpan TransferInterval = TimeSpan.FromMilliseconds(600);

    /// <summary>The longest history age limit that a run waits for.</summary>
    private static readonly TimeSpan AwaitedAgeMax = TimeSpan.FromSeconds(10);

    public static void ExpireLeases(SimulatedWorld world, RunPlan plan, RecoveryDeadline deadline)
    {
        TimeSpan transferredAt = world.Queue.Now;
        deadline.Await(() =>
        {
            if (Newest(world.States).Leases.IsEmpty) return null;
            if (world.Queue.Now - transferredAt > TransferInterval + (plan.Node.Raft.ElectionTimeoutMax * 2) && !ExemptionTracker.DisksMayHang(plan)
                && world.LeaderOr(-1) is >= 0 and var leader && Exercises.SuccessorOf(world, world.Nodes[leader]) is { } next)
            {
                transferredAt = world.Queue.Now;
                world.Nodes[leader].TransferLeadership(next.Id);
            }

            return "LIVE a lease that no client renews does not end";
        });
    }

    public static string? FindOldHistory(SimulatedWorld world, RunPlan plan)
    {
        StoreBounds bounds = plan.StoreBounds;
        if (bounds.YieldsToBudget && plan is { Pages.PageBytes: > 0, Node.Memory: not null })
            bounds = bounds with { HistoryBytesMax = bounds.ClientHistoryBytesMax };
        bool awaitsAge = bounds.HistoryAgeMax > TimeSpan.Zero && bounds.HistoryAgeMax <= AwaitedAgeMax;
        return FindExcess(world.States, bounds, awaitsAge) is { } excess ? $"LIVE history keeps {excess}" : null;
    }

    /// <summary>Returns a description of the history that exceeds the bounds, or null if there is none. The newest revision is always kept.</summary>
    public static string? FindExcess(CommittedStates states, StoreBounds bounds, bool isAged)
    {
        if (!Newest(states).HasHistory) return null;
        (long revisions, long bytes) = (0, 0);
        for (long index = Newest(states).CompactRevision; index <= states.LastIndex; index++)
        {
            ImmutableList<ModelEvent> events = states.At(index).Store.Events;
            revisions += Math.Sign(events.Count);
            bytes += events.Sum(change => change.Record.Key.Length + (change.Previous?.Value.Length ?? 0));
        }

        bool exceeds = isAged || (bounds.HistoryRevisionsMax > 0 && revisions > bounds.HistoryRevisionsMax)
            || (bounds.HistoryBytesMax > 0 && bytes > bounds.HistoryBytesMax);
        return exceeds && revisions > 1 ? $"{revisions} revisions with {bytes} bytes, beyond {bounds}" : null;
    }

    private static ModelState Newest(CommittedStates states) => states.At(states.LastIndex).Store;
}
