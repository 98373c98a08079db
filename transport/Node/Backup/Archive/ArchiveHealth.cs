using DEngine.Core.Archive;
using DEngine.Core.Raft;
using DEngine.Runtime.EventLoop;

namespace DEngine.Archive;

/// <summary>
/// Reports why a restore would not work as planned: the archived log is lagging, the files may be missing, or a full backup is overdue. Thread-safe.
/// </summary>
/// <param name="counters">The node's counters.</param>
/// <param name="location">The location of the archive.</param>
/// <param name="lateSeconds">The delay in seconds beyond which the archived log, or a job that has failed, counts as late.</param>
/// <param name="failureOf">Returns the last failure of a type of job, or null if a job of that type has succeeded since.</param>
internal sealed class ArchiveHealth(LoopCounters counters, string location, long lateSeconds, Func<Type, string?> failureOf)
{
    /// <summary>How many seconds a long job that has not failed may be overdue before it is reported.</summary>
    private const long SlowSeconds = 3600;

    private static readonly Type[] JobsNeededForRestore = [typeof(ArchiveJob.Run), typeof(ArchiveJob.Gap), typeof(ArchiveJob.Full), typeof(ArchiveJob.Survey)];

    /// <summary>The failure of a job that a restore depends on, or null if none has failed.</summary>
    private string? Failure => JobsNeededForRestore.Select(failureOf).FirstOrDefault(static text => text is not null);

    /// <returns>A description of the problem, or null if there is none.</returns>
    public string? FindProblem()
    {
        if (counters[NodeNumber.BackupAgeSeconds] is var age && age > lateSeconds)
            return $"The writes of the last {age} s cannot be restored from the archive {location}. {Advise(Failure)}";
        if (IsOverdue<ArchiveJob.Survey>(NodeNumber.BackupListingOverdueSeconds, out long unlisted, out string? failure))
            return $"The archive {location} could not be listed for {unlisted} s, so its files may be missing. {Advise(failure)}";
        if (IsOverdue<ArchiveJob.Full>(NodeNumber.BackupFullOverdueSeconds, out long overdue, out failure))
            return $"A full backup is overdue by {overdue} s, and has not been written to the archive {location}. {Advise(failure)}";
        return null;
    }

    private bool IsOverdue<TJob>(NodeNumber number, out long seconds, out string? failure)
    {
        (seconds, failure) = (counters[number], failureOf(typeof(TJob)));
        return seconds > (failure is null ? Math.Max(SlowSeconds, lateSeconds) : lateSeconds);
    }

    private string Advise(string? failure)
    {
        uint leader = counters.Leader.Value;
        string handOver = counters.Members.Voters.Length > 1
            ? $" If only node {leader} cannot reach the archive, transfer leadership to another node with 'dengine transfer'."
            : "";
        if (counters.Leader.IsNone) return "The leader writes the archive, but this node knows of no leader.";
        if (counters.Role != Role.Leader)
            return $"Node {leader} is the leader and writes the archive: check that node's log, and that it has backup.to set.{handOver}";
        return failure is null
            ? "The archive is slow, or a full backup is still being written."
            : $"Node {leader} is the leader, and reports an error: {failure.TrimEnd('.')}.{handOver}";
    }
}
