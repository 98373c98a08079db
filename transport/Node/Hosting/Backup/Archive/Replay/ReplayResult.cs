using DEngine.Core.StateMachine;
using DEngine.Storage.Archive;

namespace DEngine;

/// <summary>
/// Contains the result of a <see cref="MachineReplay"/>: the first difference, if any, and how far the replay could check. <see cref="ToString"/> returns a
/// readable report.
/// </summary>
public sealed record ReplayResult
{
    /// <summary>Gets the first difference, or null if none was found.</summary>
    public required ReplayDifference? Difference { get; init; }

    /// <summary>Gets the instance of the current code, with its state at <see cref="LastRevision"/>.</summary>
    public required IStateMachine Machine { get; init; }

    /// <summary>Gets the revision of the saved state from which the replay started.</summary>
    public required long FirstRevision { get; init; }

    /// <summary>Gets the revision at which the replay ended.</summary>
    public required long LastRevision { get; init; }

    /// <summary>Gets the number of commands and timers that the current code applied. If it is 0, the replay proves only that the state can be read.</summary>
    public required long Commands { get; init; }

    /// <summary>
    /// Gets the revision up to which the current code matches the previous release, or 0 if they were not compared. The comparison ends where the cluster's
    /// version of the state machine becomes newer than that release.
    /// </summary>
    public required long ComparedRevision { get; init; }

    /// <summary>
    /// Gets the revision up to which the replies, timers and events match what the cluster recorded, or 0 if the replay reached no recorded check.
    /// </summary>
    public required long RepliesCheckedRevision { get; init; }

    /// <summary>
    /// Gets the revision of the last check at which the state matched what the cluster recorded, or 0 if there was none. The state cannot be checked if the
    /// members of its type differ from those in the cluster.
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

/// <summary>Specifies how the current code behaves differently in a replay.</summary>
public enum ReplayDifferenceKind
{
    /// <summary>The current code returns a different reply, or a handler throws an exception in only one of the two releases.</summary>
    Reply,

    /// <summary>The current code produces a different state.</summary>
    State,

    /// <summary>The current code sets or cancels different timers, or makes different external calls.</summary>
    Timers,

    /// <summary>The current code emits different stored events. Untyped events are not compared, because a release may change them.</summary>
    Events,

    /// <summary>One of the releases would halt, for example because it cannot read the saved state or a command.</summary>
    Halt,

    /// <summary>
    /// The replies or the state of the current code do not match the digest that the cluster recorded. This identifies a range of revisions, not a single
    /// command.
    /// </summary>
    RecordedCheck,
}

/// <summary>Describes the first entry at which the current code behaves differently in a replay.</summary>
public sealed record ReplayDifference
{
    /// <summary>Gets the kind of difference. If several things differ, the first one in this order is reported: reply, events, timers, state.</summary>
    public required ReplayDifferenceKind Kind { get; init; }

    /// <summary>
    /// Gets the revision of the entry that differs. If <see cref="FirstRevision"/> is lower, the exact entry is unknown, and this is the last possible
    /// revision.
    /// </summary>
    public required long Revision { get; init; }

    /// <summary>Gets the first revision at which the difference may have occurred. It equals <see cref="Revision"/> if the exact entry is known.</summary>
    public required long FirstRevision { get; init; }

    /// <summary>Gets the time, caller and text of the command, or null if the entry is unknown or is not a command.</summary>
    public StateMachineCommand? Command { get; init; }

    /// <summary>Gets the result of the current code. A long result is shortened to the part around the first difference.</summary>
    public required string Today { get; init; }

    /// <summary>Gets the result of the previous release, or what is known about the cluster's result.</summary>
    public required string Before { get; init; }

    /// <summary>Gets the exception that the current code threw at the entry, with its stack trace, or null if it threw none.</summary>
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
