using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Services;

/// <summary>
/// The data that the engine keeps in addition to the application's state. It is replicated, saved, compared and halted together with that state. Immutable.
/// </summary>
/// <param name="Timers">The timers that have not fired yet.</param>
/// <param name="Events">The stored events, and the positions of their handlers.</param>
/// <param name="Keys">The replies, by idempotency key.</param>
/// <param name="Digest">
/// A hash chain over all timers that were set or cancelled, all events and all calls, so that these are compared between replicas after each command.
/// </param>
internal sealed record ServiceData(TimerSet Timers, EventLog Events, RememberedKeys Keys, ulong Digest)
{
    /// <summary>
    /// The data of a state machine that has used none of these features. It adds nothing to a snapshot, so earlier releases can read that snapshot.
    /// </summary>
    public static ServiceData Blank { get; } = new(TimerSet.Empty, EventLog.Empty, RememberedKeys.Empty, 0);

    public bool IsBlank => ReferenceEquals(this, Blank);

    public PendingCalls PendingCalls { get; init; } = PendingCalls.Empty;

    /// <summary>
    /// The timers whose commands have thrown. Beyond a size limit, the oldest are dropped, so that a service whose timers often throw keeps working.
    /// </summary>
    public FailedCommands FailedTimers { get; init; } = FailedCommands.Empty;

    /// <summary>The number of failed timers that have been dropped because of the size limit.</summary>
    public long DroppedTimers { get; init; }

    /// <summary>
    /// The call results whose commands have thrown or were skipped. Each replaces its pending call. They are never dropped automatically, because one may be
    /// the only record of a payment.
    /// </summary>
    public FailedCommands FailedResults { get; init; } = FailedCommands.Empty;

    /// <summary>The failed timers and call results, oldest first.</summary>
    public IEnumerable<FailedCommand> Failed => FailedTimers.All.Concat(FailedResults.All).OrderBy(static failed => failed.Index);

    /// <summary>The size of the data that accumulates while a handler is unavailable.</summary>
    public long BacklogBytes => (Events.Blocker is null ? 0 : Events.Bytes) + PendingCalls.Bytes + FailedResults.Bytes;

    public bool HasCall(string key) => PendingCalls.Find(key) is not null || FailedResults.Has(key);

    public FailedCommand? FindFailed(long index) => FailedTimers.Find(index) ?? FailedResults.Find(index);

    /// <summary>
    /// Returns the timer or call result that an entry runs or drops. Returns null if the entry is of another kind, or comes too early or too late to have any
    /// effect.
    /// </summary>
    public KeptCommand? KeptFor(ServiceCommand? entry, ServiceTime now) => entry switch
    {
        ServiceCommand.Fire when Timers.NextAt(now) is { } timer && timer.IsDueAt(now) => new(timer.Key, timer.Message, timer.Json),
        ServiceCommand.EndCall end when PendingCalls.Find(end.Id) is { } call => new(end.Id.Key, call.Message, call.Json, end.Outcome, end.Body),
        ServiceCommand.Resolve resolve => FindFailed(resolve.Index)?.Command,
        _ => null,
    };

    /// <summary>Removes the timer with a key, pending or failed. A failed timer that has been replaced or cancelled must never run.</summary>
    public ServiceData WithoutTimer(string key) => this with { Timers = Timers.Without(key), FailedTimers = FailedTimers.Without(key) };

    public ServiceData Without(KeptCommand kept) =>
        kept.IsTimer ? WithoutTimer(kept.Key) : this with { PendingCalls = PendingCalls.Without(kept.Key), FailedResults = FailedResults.Without(kept.Key) };

    /// <param name="failed">The command to add. Its key must be neither pending nor failed.</param>
    /// <param name="timerBytesMax">The size limit of <see cref="FailedTimers"/>.</param>
    public ServiceData With(FailedCommand failed, long timerBytesMax)
    {
        // The body is copied because it is part of a frame of many entries, which must not be kept alive.
        if (!failed.Command.IsTimer)
            return this with { FailedResults = FailedResults.With(failed with { Command = failed.Command with { Body = failed.Command.Body.ToArray() } }) };
        (FailedCommands timers, long dropped) = (FailedTimers.With(failed), DroppedTimers);
        for (; timers.Bytes > timerBytesMax; dropped++) timers = timers.Without(timers.All.First().Command.Key);
        return this with { FailedTimers = timers, DroppedTimers = dropped };
    }
}
