using System.Buffers;
using DEngine.Calls;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Core.StateMachine.Services;
using DEngine.Engine.Texts;
using DEngine.Events;
using DEngine.Protocol.Services;

namespace DEngine.StateMachines;

/// <summary>
/// A point-in-time view of a replica. The event loop creates it by taking references to immutable values, without running any application code. One other
/// thread then reads it while commands continue to be applied.
/// </summary>
internal sealed class MachineView
{
    private const int StateBytesMax = 64 << 10;
    private const int PieceBytes = 64 << 10;

    private readonly StateMachineStatus _status;
    private readonly long _appliedIndex;
    private readonly long _bytes;
    private readonly ServiceTime _time;

    /// <summary>The service's data, or null if there is no state to show.</summary>
    private readonly ServiceData? _data;
    private readonly HandlerId[] _registered = [];
    private readonly IEnumerable<ReadOnlyMemory<byte>> _state = [];
    private readonly string? _whyNoState;

    /// <param name="replica">The replica. The view keeps no reference to it.</param>
    /// <param name="status">The replica's status.</param>
    /// <param name="appliedIndex">The node's applied index.</param>
    /// <param name="time">The time against which the timers' due times are measured.</param>
    public MachineView(Replica replica, StateMachineStatus status, long appliedIndex, ServiceTime time)
    {
        (_status, _appliedIndex, _bytes, _time) = (status, appliedIndex, replica.Code?.Bytes ?? 0, time);

        // These halts leave an initial or outdated state in memory, which must not be mistaken for the cluster's state.
        if (replica.Code is null || (!replica.IsRunning && replica.Fault?.Kind is null or HaltKind.Restore or HaltKind.Outdated))
            _whyNoState = $"This node does not currently have the state of \"{replica.Name}\". Use another node.";
        else if (replica.Code.Service is { } service)
            (_data, _registered, _state) = (service.Applied, service.Setup.Handlers, service.CaptureJson());
        else if (replica.Code.Database is not null)
            _whyNoState = $"\"{replica.Name}\" is a database. To query its rows, use `dengine sql {replica.Name}`.";
        else
            _whyNoState = $"\"{replica.Name}\" is a custom IStateMachine, so only the application can read its state.";
    }

    /// <param name="isCurrent">See <see cref="StateMachineDetails.IsCurrent"/>.</param>
    /// <param name="timersMax">The maximum number of timers to list. The same limit applies to calls and to failures.</param>
    /// <param name="withState">Whether to include the state. If false, the state is not serialized, so no application code runs.</param>
    /// <param name="handlers">Provides what this node knows about each handler in addition to what is in the log.</param>
    public StateMachineDetails Describe(bool isCurrent, int timersMax, bool withState, NodeHandlers handlers)
    {
        var details = new StateMachineDetails
        {
            Status = _status,
            AppliedIndex = _appliedIndex,
            IsCurrent = isCurrent,
            StateProblem = _whyNoState,
            Bytes = _bytes,
        };
        if (_data is not { Timers: var timers, Events: var log }) return details;
        (string name, MachineCalls calls) = (_status.Name, handlers.Find(_status.Name)!.Calls);
        details = details with
        {
            AreHandlersHeld = handlers.PauseMessage is not null,
            TimerCount = timers.Count,
            Timers = new PrintableList<StateMachineTimer>(timers.InOrderAt(_time).Take(timersMax).Select(Describe)),
            Events = log.Events.IsEmpty
                ? new(0, null, null, 0, log.BytesMax)
                : new(log.Events.Count, log.Events[0].Position, log.Newest, log.Bytes, log.BytesMax),
            Handlers = new PrintableList<EventHandlerProgress>(log.Handlers.Select(handler => Describe(
                handler, log,
                (handlers.IsLeading ? handlers.LastFailureOf(name, $"{handler.Id}") : null, handlers.ProblemOf(name, $"{handler.Id}") is not null)))),
            CallHandlers = new PrintableList<CallHandlerProgress>(calls.Messages.Select(message => new CallHandlerProgress(
                message, _data.PendingCalls.CountOf(message), calls.RunnerOf(message) is not null, handlers.IsLeading ? calls.ProblemOf(message) : null))),
            Calls = new PrintableList<StateMachineCall>(_data.PendingCalls.OldestOfEach()
                .SelectMany(oldest => _data.PendingCalls.Of(oldest.Message).Take(timersMax))
                .OrderBy(static call => call.Id.Index).Take(timersMax)
                .Select(call => Describe(call, handlers.IsLeading ? calls.RunnerOf(call.Message) : null))),
            FailedCount = _data.FailedTimers.Count + _data.FailedResults.Count,
            Failed = new PrintableList<StateMachineFailure>(_data.Failed.Take(timersMax).Select(Describe)),
            DroppedTimers = _data.DroppedTimers,
        };
        try
        {
            return withState ? details with { State = StartOfState() } : details;
        }
        catch (NotSupportedException unfit)
        {
            return details with { StateProblem = unfit.Message };
        }
    }

    /// <summary>Writes the state as JSON. Only one piece, and one batch of the serializer, are held in memory at a time.</summary>
    /// <exception cref="InvalidRequestException">There is no state to show, or it cannot be written as JSON.</exception>
    public async Task WriteStateAsync(Stream destination, CancellationToken cancellationToken)
    {
        if (_whyNoState is not null) throw new InvalidRequestException(_whyNoState) { IsConfidential = true };
        var piece = new ArrayBufferWriter<byte>(PieceBytes);
        foreach (ReadOnlyMemory<byte> part in Parts())
        {
            for (ReadOnlyMemory<byte> rest = part; !rest.IsEmpty;)
            {
                int count = Math.Min(rest.Length, PieceBytes - piece.WrittenCount);
                piece.Write(rest.Span[..count]);
                rest = rest[count..];
                if (piece.WrittenCount < PieceBytes) continue;
                await destination.WriteAsync(piece.WrittenMemory, cancellationToken).ConfigureAwait(false);
                piece.ResetWrittenCount();
            }
        }

        await destination.WriteAsync(piece.WrittenMemory, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Returns the date of a timer, capped at the maximum date. That date is rounded up like any other, and would then be out of the type's range.
    /// </summary>
    public static DateTimeOffset DateOf(PendingTimer dated) =>
        dated.Due < DateTimeOffset.MaxValue - DateTimeOffset.UnixEpoch ? DateTimeOffset.UnixEpoch + dated.Due : DateTimeOffset.MaxValue;

    private static ByteExcerpt ToExcerpt(ReadOnlyMemory<byte> json) =>
        new(json[..Math.Min(json.Length, RecentCommands.CommandBytesMax)].ToArray(), json.Length);

    private static StateMachineFailure Describe(FailedCommand failed) => new()
    {
        Index = failed.Index,
        Date = DateTimeOffset.FromUnixTimeMilliseconds(failed.DateMs),
        Key = failed.Command.Key,
        Message = failed.Command.Message is "" ? null : failed.Command.Message,
        Command = ToExcerpt(failed.Command.Json),
        Outcome = failed.Command.Outcome,
        Answer = failed.Command.Body.IsEmpty ? null : ToExcerpt(failed.Command.Body),
        Error = failed.Error,
    };

    private StateMachineTimer Describe(PendingTimer timer) =>
        new(timer.Key, timer.IsDated ? timer.LeftAt(_time) : timer.Due - _time.Elapsed, timer.Message is "" ? null : timer.Message, ToExcerpt(timer.Json))
        {
            Date = timer.IsDated ? DateOf(timer) : null,
        };

    private StateMachineCall Describe(PendingCall call, CallRunner? runner)
    {
        var replicated = new StateMachineCall(call.Id.Key, call.Message, ToExcerpt(call.Json), _time.Elapsed - call.MadeAt.Elapsed);
        return runner?.Describe(call.Id, replicated) ?? replicated;
    }

    /// <summary>
    /// Enumerates the serialized state, and converts serialization errors. This distinguishes a state that cannot be serialized from a destination that cannot
    /// be written, which throws the same exception type.
    /// </summary>
    private IEnumerable<ReadOnlyMemory<byte>> Parts()
    {
        using IEnumerator<ReadOnlyMemory<byte>> parts = _state.GetEnumerator();
        while (true)
        {
            try
            {
                if (!parts.MoveNext()) yield break;
            }
            catch (NotSupportedException unfit)
            {
                throw new InvalidRequestException(unfit.Message) { IsConfidential = true };
            }

            yield return parts.Current;
        }
    }

    private ByteExcerpt StartOfState()
    {
        var start = new ArrayBufferWriter<byte>();
        foreach (ReadOnlyMemory<byte> part in _state)
        {
            int remainingBytes = StateBytesMax - start.WrittenCount;
            start.Write(part.Span[..Math.Min(part.Length, remainingBytes)]);
            if (part.Length > remainingBytes) return new ByteExcerpt(start.WrittenMemory, Length: null);
        }

        return new ByteExcerpt(start.WrittenMemory, start.WrittenCount);
    }

    private EventHandlerProgress Describe(HandlerPosition handler, EventLog log, (HandlerFailure? Failure, bool IsStuck) health)
    {
        // The handler may be a few events ahead of what the log records.
        long past = Math.Max(handler.Handled, health.Failure?.Position.Number - 1 ?? 0);
        StoredEvent? current = handler.Pending == 0 ? null : log.After(past).FirstOrDefault(handler.Needs);
        HandlerFailure? failure = health.Failure?.Position == current?.Position ? health.Failure : null;
        return new EventHandlerProgress
        {
            Name = handler.Id.ToString(),
            Pending = handler.Pending,
            IsRegistered = _registered.Contains(handler.Id),
            IsBlocking = log.Blocker == handler,
            Position = current?.Position,
            Event = current is null ? null : ToExcerpt(current.Json),
            IsStuck = health.IsStuck,
            Failures = failure?.Attempts ?? 0,
            LastFailure = failure?.Error,
        };
    }
}
