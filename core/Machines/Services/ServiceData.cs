using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Services;

/// <summary>What the engine keeps beside the application's state. It is replicated, saved, compared and halted together with that state. Immutable.</summary>
/// <param name="Timers">That have not fired yet.</param>
/// <param name="Events">And the positions of their handlers.</param>
/// <param name="Keys">The replies, by idempotency key.</param>
/// <param name="Digest">A chain over all timers that were set or cancelled, all events and all calls, so that replicas are compared by these after each command.</param>
internal sealed record ServiceData(TimerSet Timers, EventLog Events, RememberedKeys Keys, ulong Digest)
{
    /// <summary>Of a state machine that has used none of this. It adds nothing to a snapshot, which earlier releases can therefore read.</summary>
    public static ServiceData Blank { get; } = new(TimerSet.Empty, EventLog.Empty, RememberedKeys.Empty, 0);

    public bool IsBlank => ReferenceEquals(this, Blank);

    public PendingCalls PendingCalls { get; init; } = PendingCalls.Empty;

    /// <summary>Beyond a bound the oldest are dropped, so that a service whose timers often throw goes on working.</summary>
    public FailedCommands FailedTimers { get; init; } = FailedCommands.Empty;

    /// <summary>How many failed timers have been dropped for that bound.</summary>
    public long DroppedTimers { get; init; }

    /// <summary>None is ever dropped by itself: it may be the only record of a payment. Each takes the place of its pending call.</summary>
    public FailedCommands FailedResults { get; init; } = FailedCommands.Empty;

    /// <summary>Timers and results, the oldest first.</summary>
    public IEnumerable<FailedCommand> Failed => FailedTimers.All.Concat(FailedResults.All).OrderBy(static failed => failed.Index);

    /// <summary>What grows while a handler is away.</summary>
    public long BacklogBytes => (Events.Blocker is null ? 0 : Events.Bytes) + PendingCalls.Bytes + FailedResults.Bytes;

    public bool HasCall(string key) => PendingCalls.Find(key) is not null || FailedResults.Has(key);

    public FailedCommand? FindFailed(long index) => FailedTimers.Find(index) ?? FailedResults.Find(index);

    /// <summary>What an entry runs or drops; null: the entry is of another kind, or comes too early or too late, and does nothing.</summary>
    public KeptCommand? KeptFor(ServiceCommand? entry, ServiceTime now) => entry switch
    {
        ServiceCommand.Fire when Timers.NextAt(now) is { } timer && timer.IsDueAt(now) => new(timer.Key, timer.Message, timer.Json),
        ServiceCommand.EndCall end when PendingCalls.Find(end.Id) is { } call => new(end.Id.Key, call.Message, call.Json, end.Outcome, end.Body),
        ServiceCommand.Resolve order => FindFailed(order.Index)?.Command,
        _ => null,
    };

    /// <summary>Removes the timer with a key, pending or failed. A failed timer that has been replaced or cancelled must never run.</summary>
    public ServiceData WithoutTimer(string key) => this with { Timers = Timers.Without(key), FailedTimers = FailedTimers.Without(key) };

    public ServiceData Without(KeptCommand kept) =>
        kept.IsTimer ? WithoutTimer(kept.Key) : this with { PendingCalls = PendingCalls.Without(kept.Key), FailedResults = FailedResults.Without(kept.Key) };

    /// <param name="failed">Its key is neither pending nor failed.</param>
    /// <param name="timerBytesMax">The bound of <see cref="FailedTimers"/>.</param>
    public ServiceData With(FailedCommand failed, long timerBytesMax)
    {
        // The body is a part of a frame of many entries, which must not stay alive.
        if (!failed.Command.IsTimer) return this with { FailedResults = FailedResults.With(failed with { Command = failed.Command with { Body = failed.Command.Body.ToArray() } }) };
        (FailedCommands timers, long dropped) = (FailedTimers.With(failed), DroppedTimers);
        for (; timers.Bytes > timerBytesMax; dropped++) timers = timers.Without(timers.All.First().Command.Key);
        return this with { FailedTimers = timers, DroppedTimers = dropped };
    }
}
