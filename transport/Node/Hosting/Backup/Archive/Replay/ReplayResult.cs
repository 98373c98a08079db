using DEngine.Core.StateMachine;
using DEngine.Storage.Archive;

namespace DEngine;

/// <summary>What a <see cref="MachineReplay"/> has found, and how far it could look. Its text says both.</summary>
public sealed record ReplayResult
{
    /// <summary>The first one; null: none was found.</summary>
    public required ReplayDifference? Difference { get; init; }

    /// <summary>Today's code, in its state at <see cref="LastRevision"/>.</summary>
    public required IStateMachine Machine { get; init; }

    /// <summary>That of the saved state with which the replay began.</summary>
    public required long FirstRevision { get; init; }

    /// <summary>Where the replay ended.</summary>
    public required long LastRevision { get; init; }

    /// <summary>How many commands and timers today's code has applied. A replay with none proves only that the state can be read.</summary>
    public required long Commands { get; init; }

    /// <summary>Up to here today's code agrees with the release before; 0: it was not compared. The comparison ends where the cluster's version passes that release.</summary>
    public required long ComparedRevision { get; init; }

    /// <summary>Up to here the replies, timers and events are those that the cluster has recorded; 0: the replay has met no check.</summary>
    public required long RepliesCheckedRevision { get; init; }

    /// <summary>The last check at which the state was the recorded one; 0: none. A state whose type has other members than the cluster's cannot be checked.</summary>
    public required long StateCheckedRevision { get; init; }

    /// <inheritdoc/>
    public override string ToString() => Difference?.ToString()
        ?? $"No difference was found in {Commands} commands between revisions {FirstRevision} and {LastRevision}. "
        + (ComparedRevision > 0 ? $"They were compared with the release before up to revision {ComparedRevision}. " : "They were not compared with a release before. ")
        + $"The cluster's own checks confirm {Extent("the replies", RepliesCheckedRevision)}, and {Extent("the state", StateCheckedRevision)}.";

    private static string Extent(string what, long revision) => revision > 0 ? $"{what} up to revision {revision}" : $"nothing of {what}";
}

/// <summary>In what today's code differs.</summary>
public enum ReplayDifferenceKind
{
    /// <summary>It gives another reply, or its handler throws where the other does not.</summary>
    Reply,

    /// <summary>It comes to another state.</summary>
    State,

    /// <summary>It sets or cancels other timers.</summary>
    Timers,

    /// <summary>It emits other stored events. Untyped events are not compared, because a release may change them.</summary>
    Events,

    /// <summary>One of the releases would halt: for example, it cannot read the saved state or a command.</summary>
    Halt,

    /// <summary>Its replies or its state do not come to the digest that the cluster has recorded. That tells a range of revisions, and not the command.</summary>
    RecordedCheck,
}

/// <summary>The first entry at which today's code behaves differently.</summary>
public sealed record ReplayDifference
{
    /// <summary>What differs. If several things do, the first of reply, events, timers and state is named.</summary>
    public required ReplayDifferenceKind Kind { get; init; }

    /// <summary>Of the entry; or the last that it can be, if <see cref="FirstRevision"/> is lower.</summary>
    public required long Revision { get; init; }

    /// <summary>The same as <see cref="Revision"/> if the entry is known, and else the first that it can be.</summary>
    public required long FirstRevision { get; init; }

    /// <summary>The entry's date, caller and text. Null: the entry is not known, or is no command.</summary>
    public StateMachineCommand? Command { get; init; }

    /// <summary>What today's code comes to. Of a long text, this is the part around the first difference.</summary>
    public required string Today { get; init; }

    /// <summary>What the release before comes to, or what is known of the cluster's result.</summary>
    public required string Before { get; init; }

    /// <summary>What today's code has thrown there, with its stack trace; null: nothing.</summary>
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
