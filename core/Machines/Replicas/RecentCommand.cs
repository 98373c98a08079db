namespace DEngine.Core.StateMachine.Replicas;

internal enum RecentKind : byte
{
    Command,
    Timer,

    /// <summary>A version upgrade, which runs the application's hook.</summary>
    Version,
    CallResult,
}

internal enum RecentOutcome : byte
{
    Applied,

    /// <summary>The command threw an exception, and changed nothing.</summary>
    Failed,

    /// <summary>The replica halted on the command.</summary>
    Halted,

    /// <summary>An operator has skipped the command.</summary>
    Skipped,
}

/// <summary>The first bytes of something that may be long.</summary>
/// <param name="Start">A copy of the first bytes.</param>
/// <param name="Length">The length of the complete data.</param>
internal readonly record struct Excerpt(byte[] Start, int Length);

/// <summary>A copy of what <see cref="RecentCommands"/> has kept of one command.</summary>
/// <param name="Index">The index of the command's entry.</param>
/// <param name="DateMs">The date of the command's entry, or 0 if it has none.</param>
/// <param name="Caller">See <see cref="ApplyContext.Caller"/>.</param>
/// <param name="Kind">What caused the command.</param>
/// <param name="Outcome">The outcome of the command.</param>
/// <param name="Message">The name of a service's or database's command, the name of a call's request, or the size of a batch; otherwise empty.</param>
/// <param name="Key">The key of the timer or the call, or the caller's idempotency key. It is empty if there is none.</param>
/// <param name="Command">
/// The command or the call's response, which is JSON unless the state machine is a custom <see cref="IStateMachine"/>. For a call that failed or was given
/// up, it is plain text that describes the outcome.
/// </param>
/// <param name="Reply">The reply, or the text of the failure.</param>
internal sealed record RecentCommand(
    long Index, long DateMs, string? Caller, RecentKind Kind, RecentOutcome Outcome, string Message, Excerpt Key, Excerpt Command, Excerpt Reply);
