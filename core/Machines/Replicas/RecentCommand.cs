namespace DEngine.Core.StateMachine.Replicas;

internal enum RecentKind : byte
{
    Command,
    Timer,

    /// <summary>The version was raised, which runs the application's hook.</summary>
    Version,
    CallResult,
}

internal enum RecentOutcome : byte
{
    Applied,

    /// <summary>It has thrown, and changed nothing.</summary>
    Failed,

    /// <summary>The replica has halted on it.</summary>
    Halted,

    /// <summary>An operator has left it out.</summary>
    Skipped,
}

/// <summary>The first bytes of something that may be long.</summary>
/// <param name="Start">A copy.</param>
/// <param name="Length">Of the whole.</param>
internal readonly record struct Excerpt(byte[] Start, int Length);

/// <summary>A copy of what <see cref="RecentCommands"/> has kept of one command.</summary>
/// <param name="Index">Of its entry.</param>
/// <param name="DateMs">Of its entry; 0: it has no date.</param>
/// <param name="Caller">See <see cref="ApplyContext.Caller"/>.</param>
/// <param name="Kind">What has caused it.</param>
/// <param name="Outcome">What came of it.</param>
/// <param name="Message">The name of a service's command, or the size of a batch; otherwise empty.</param>
/// <param name="Key">Of the timer, or the caller's idempotency key; empty: none.</param>
/// <param name="Command">JSON, unless the state machine is the application's own <see cref="IStateMachine"/>.</param>
/// <param name="Answer">The reply, or the text of the failure.</param>
internal sealed record RecentCommand(
    long Index, long DateMs, string? Caller, RecentKind Kind, RecentOutcome Outcome, string Message, Excerpt Key, Excerpt Command, Excerpt Answer);
