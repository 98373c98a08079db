using DEngine.Core.Archive;
using DEngine.Core.Raft;
using DEngine.Runtime.EventLoop;

namespace DEngine.Archive;

/// <summary>Says why a restore would not work as planned: the runs are late, the files may be gone, or a full backup is overdue. Any thread.</summary>
/// <param name="counters">Of the node.</param>
/// <param name="location">Of the archive.</param>
/// <param name="lateSeconds">From when on runs are late, and so is a job that has failed.</param>
/// <param name="failureOf">The last failure of a kind of job, unless one has succeeded since.</param>
internal sealed class ArchiveHealth(LoopCounters counters, string location, long lateSeconds, Func<Type, string?> failureOf)
{
    /// <summary>A long job that has not failed may take so long.</summary>
    private const long SlowSeconds = 3600;

    private static readonly Type[] Needed = [typeof(ArchiveJob.Run), typeof(ArchiveJob.Gap), typeof(ArchiveJob.Full), typeof(ArchiveJob.Survey)];

    /// <summary>Why a job that a restore depends on has failed; null: none has.</summary>
    private string? Failure => Needed.Select(failureOf).FirstOrDefault(static text => text is not null);

    /// <param name="obstacle">Why no node writes the archive at all; null: one should.</param>
    /// <returns>Null: there is none.</returns>
    public string? FindProblem(string? obstacle)
    {
        if (counters[NodeNumber.BackupAgeSeconds] is var age && age > lateSeconds)
            return $"The writes of the last {age} s cannot be restored from the archive {location}. {obstacle ?? Advise(Failure)}";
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
