using DEngine.Core.StateMachine;
using DEngine.Storage.Archive;

namespace DEngine;

/// <summary>
/// Contains the result of a <see cref="MachineReplay"/>: the first difference, if any, and the revisions up to which the results were checked.
/// <see cref="ToString"/> returns a readable report.
/// </summary>
public sealed record ReplayResult
{
    /// <summary>Gets the first difference, or null if none was found.</summary>
    public required ReplayDifference? Difference { get; init; }

    /// <summary>Gets the state machine under test, with its state at <see cref="LastRevision"/>.</summary>
    public required IStateMachine Machine { get; init; }

    /// <summary>
    /// Gets the revision of the saved state from which the replay started: that of a full backup, or an earlier one if the state machine was halted at that
    /// backup.
    /// </summary>
    public required long FirstRevision { get; init; }

    /// <summary>Gets the revision at which the replay ended.</summary>
    public required long LastRevision { get; init; }

    /// <summary>
    /// Gets the number of archived commands, including those that timers fired, that the state machine under test applied. If the number is 0, the replay
    /// proves only that the state machine can read its state from the full backup.
    /// </summary>
    public required long Commands { get; init; }

    /// <summary>
    /// Gets the revision up to which the state machine under test matches the previous release of its code (<see cref="MachineReplay.UpdatedFrom"/>), or 0 if
    /// they were not compared. Each release supports certain version numbers of the state machine. The comparison ends where the cluster switched to a version
    /// number that the previous release does not support.
    /// </summary>
    public required long ComparedRevision { get; init; }

    /// <summary>
    /// Gets the revision up to which the replayed replies, timers and events match the digests (hashes) that the cluster recorded in its log, or 0 if the
    /// replay reached no such digest.
    /// </summary>
    public required long RepliesCheckedRevision { get; init; }

    /// <summary>
    /// Gets the last revision at which the replayed state matched a digest (hash) that the cluster recorded in its log, or 0 if there was none. The state
    /// cannot be checked if its .NET type has different members than in the release that the cluster ran.
    /// </summary>
    public required long StateCheckedRevision { get; init; }

    /// <inheritdoc/>
    public override string ToString() => Difference?.ToString()
        ?? $"No difference was found in {Commands} commands between revisions {FirstRevision} and {LastRevision}. "
        + (ComparedRevision > 0
            ? $"They were compared with the previous release up to revision {ComparedRevision}. "
            : "They were not compared with a previous release. ")
        + $"The cluster's own checks confirm {Extent("the replies", RepliesCheckedRevision)}, and {Extent("the state", StateCheckedRevision)}.";

    private static string Extent(string what, long revision) => revision > 0 ? $"{what} up to revision {revision}" : $"no part of {what}";
}

/// <summary>
/// Specifies how the state machine under test in a <see cref="MachineReplay"/> differs from the previous release of its code or from what the cluster recorded.
/// </summary>
public enum ReplayDifferenceKind
{
    /// <summary>
    /// The state machine under test returns a different reply than the previous release of its code, or handling a command throws an exception in only one of
    /// the two releases.
    /// </summary>
    Reply,

    /// <summary>The state machine under test reaches a different state than the previous release of its code.</summary>
    State,

    /// <summary>
    /// The state machine under test sets or cancels different timers (scheduled commands) than the previous release of its code, or makes different calls to
    /// external systems.
    /// </summary>
    Timers,

    /// <summary>
    /// The state machine under test emits different stored events (types that implement <c>IEvent</c>) than the previous release of its code. Events that are
    /// plain strings or bytes are not compared, because a new release is allowed to change them.
    /// </summary>
    Events,

    /// <summary>
    /// The state machine under test or the previous release of its code would halt (stop applying commands), for example because it cannot read the saved state
    /// or a command.
    /// </summary>
    Halt,

    /// <summary>
    /// The replies or the state of the state machine under test do not match a digest (hash) that the cluster recorded in its log. This identifies a range of
    /// revisions, not a single command.
    /// </summary>
    RecordedCheck,
}

/// <summary>
/// Describes the first log entry at which the state machine under test in a <see cref="MachineReplay"/> differs from the previous release of its code or from
/// what the cluster recorded.
/// </summary>
public sealed record ReplayDifference
{
    /// <summary>Gets the kind of difference. If several things differ, the first one in this order is reported: reply, events, timers, state.</summary>
    public required ReplayDifferenceKind Kind { get; init; }

    /// <summary>
    /// Gets the revision of the log entry at which the replay found the difference. If <see cref="FirstRevision"/> is lower, the exact entry is unknown, and
    /// lies between that revision and this one.
    /// </summary>
    public required long Revision { get; init; }

    /// <summary>Gets the first revision at which the difference may have occurred. It equals <see cref="Revision"/> if the exact entry is known.</summary>
    public required long FirstRevision { get; init; }

    /// <summary>Gets the time, caller and text of the command whose result differs, or null if the exact log entry is unknown or is not a command.</summary>
    public StateMachineCommand? Command { get; init; }

    /// <summary>
    /// Gets the result that the state machine under test produced, as text. A long result is shortened to the part around the first difference.
    /// </summary>
    public required string Today { get; init; }

    /// <summary>
    /// Gets the expected result, as text: the result from the previous release of the state machine's code, or what is known about the cluster's original
    /// result.
    /// </summary>
    public required string Before { get; init; }

    /// <summary>
    /// Gets the exception that the state machine under test threw at the log entry whose result differs, with its stack trace, or null if it threw none.
    /// </summary>
    public Exception? Exception { get; init; }

    /// <inheritdoc/>
    public override string ToString()
    {
        List<string> lines = [FirstRevision == Revision ? $"The first difference ({Kind}) is at revision {Revision}."
            : $"The first difference ({Kind}) is somewhere from revision {FirstRevision} to {Revision}."];
        if (Command is { } command)
        {
            string when = command.Date is { } date ? $" at {PointFinder.Show(date)}" : "", who = command.Caller is { } caller ? $" by {caller}" : "";
            lines.Add($"  {command.Kind}{when}{who}: {$"{command.Message} {command.Command}".Trim()}");
        }

        lines.AddRange([$"  today:  {Today}", $"  before: {Before}"]);
        if (Exception is not null) lines.Add(Exception.ToString());
        return string.Join(Environment.NewLine, lines);
    }
}
