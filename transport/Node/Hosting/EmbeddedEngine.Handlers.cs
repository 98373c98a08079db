using DEngine.Core.StateMachine.Replicas;
using DEngine.Core.StateMachine.Services;
using DEngine.Events;
using DEngine.Network.Access;
using DEngine.Network.Service;
using DEngine.Protocol.Services;

namespace DEngine;

/// <content>What an operator can do about an event handler that is stuck: see docs/guides/services.md.</content>
public sealed partial class EmbeddedEngine
{
    /// <summary>How long a skip waits for the log to record the events that were handled just before the stuck one.</summary>
    private static readonly TimeSpan ProgressPatience = TimeSpan.FromSeconds(1);

    internal NodeHandlers Handlers { get; }

    /// <summary>Has a handler give up the event at which it is stuck, and go on with the next. A call for that event is cancelled. At any node; may be repeated.</summary>
    /// <param name="name">Of the state machine.</param>
    /// <param name="handler">Such as <c>Mailer:Sold</c>. <c>Mailer</c> is enough if it handles one type of event.</param>
    /// <param name="position">Of the event, as the error in the leader's log names it.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <returns>False: the handler was past that event already, and nothing has happened.</returns>
    /// <exception cref="InvalidRequestException">There is no such handler, or that is not its next event. Nothing has happened.</exception>
    /// <exception cref="StateMachineHaltedException">The state machine has halted. Nothing has happened.</exception>
    public Task<bool> SkipEventAsync(string name, string handler, EventPosition position, CancellationToken cancellationToken = default) =>
        SkipEventAsync(by: null, name, handler, position, cancellationToken);

    /// <summary>
    /// Takes a handler out of the log, and gives up all events that are kept for it. If the leader's program still has the handler, it begins again with the next
    /// event. At any node.
    /// </summary>
    /// <param name="name">Of the state machine.</param>
    /// <param name="handler">Such as <c>Mailer:Sold</c>. <c>Mailer</c> is enough if it handles one type of event.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <returns>False: the log has no such handler, and nothing has happened.</returns>
    /// <exception cref="InvalidRequestException">There is no such state machine, or the name fits several handlers. Nothing has happened.</exception>
    /// <exception cref="StateMachineHaltedException">The state machine has halted. Nothing has happened.</exception>
    public Task<bool> RemoveEventHandlerAsync(string name, string handler, CancellationToken cancellationToken = default) =>
        RemoveEventHandlerAsync(by: null, name, handler, cancellationToken);

    internal async Task<bool> SkipEventAsync(Administrator? by, string name, string handler, EventPosition position, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(handler);
        for (TimeSpan until = _clock.Now + ProgressPatience; ; await Task.Delay(MachinePause, cancellationToken).ConfigureAwait(false))
        {
            EventLog events = await ReadEventLogAsync(by, name, cancellationToken).ConfigureAwait(false);
            HandlerPosition known = FindHandler(events, name, handler) ?? throw new InvalidRequestException(
                $"The log has no such event handler of \"{name}\". It has: [{string.Join(", ", events.Handlers.Select(other => other.Id))}].")
            { IsConfidential = true };
            StoredEvent? named = position.Number > events.Dropped.Number ? events.After(position.Number - 1).FirstOrDefault() : null;
            if (position.Number <= 0 || position.Number > events.Newest.Number || (named is not null && position.History != 0 && named.Position != position))
                throw new InvalidRequestException($"\"{name}\" has no event {position}. Nothing was skipped. `dengine machine show {name}` says where each handler is.");
            if (named is not null && named.Name != known.Id.Event)
                throw new InvalidRequestException($"Event {position} of \"{name}\" is a {named.Name}, which the handler {known.Id} does not get. Nothing was skipped.");
            if (named is null || !known.Needs(named)) return false;

            StoredEvent next = events.After(known.Handled).First(known.Needs);
            if (next.Position == named.Position)
            {
                await OrderForHandlerAsync(name, new ServiceCommand.Handled(known.Id.ToString(), position.Number), cancellationToken).ConfigureAwait(false);
                return true;
            }

            if (_clock.Now > until)
                throw new InvalidRequestException($"The handler {known.Id} is at event {next.Position}, and only that one can be skipped. Nothing was skipped.");
        }
    }

    internal async Task<bool> RemoveEventHandlerAsync(Administrator? by, string name, string handler, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(handler);
        if (FindHandler(await ReadEventLogAsync(by, name, cancellationToken).ConfigureAwait(false), name, handler) is not { } known) return false;
        await OrderForHandlerAsync(name, new ServiceCommand.RemoveHandler(known.Id.ToString()), cancellationToken).ConfigureAwait(false);
        return true;
    }

    /// <summary>This node's last failure of a handler, such as <c>Mailer:Sold</c>; null: there is none, or the handler is past that event.</summary>
    internal HandlerFailure? LastFailureOf(string name, string handler) =>
        Handlers.Find(name) is { } machine && machine.Service.Published.Events.Find(handler) is { } known ? machine.MonitorOf(known.Id)?.LastFailureAt(known) : null;

    /// <summary>Why a handler is stuck, and what to do; null: it is not, or this node does not lead.</summary>
    internal string? ProblemOfHandler(string name, string handler) =>
        IsLeader && Handlers.Find(name) is { } machine && machine.Service.Published.Events.Find(handler) is { } known ? machine.ProblemOf(known) : null;

    /// <summary>Writes a handler's progress or removal into the log.</summary>
    /// <param name="name">Of the state machine.</param>
    /// <param name="command">What to write.</param>
    /// <param name="term">See <see cref="RequestContext.Fence"/>.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="DEngineException">It has not taken effect, or may not have.</exception>
    internal async Task WriteForHandlerAsync(string name, ServiceCommand command, long term, CancellationToken cancellationToken)
    {
        var form = new ReplyForm<byte[]>(static reply => reply.ToArray()) { Machine = name };
        byte[] answer = await Service.ExecuteAsync(RequestContext.Embedded with { Fence = term }, command.Encode(NamePrefix.Of(name)), form, cancellationToken)
            .ConfigureAwait(false);
        if (ServiceReply.TryRead(answer) is not { } reply) throw new InvalidRequestException("The leader runs a release without services. Update every node.");
        if (reply.Status != ServiceStatus.Ok) throw new UnknownOutcomeException(reply.Text);
    }

    private static HandlerPosition? FindHandler(EventLog events, string name, string handler) =>
        events.Find(handler) ?? events.Handlers.Where(known => known.Id.Name == handler).ToArray() switch
        {
            [] => null,
            [var only] => only,
            var several => throw new InvalidRequestException(
                $"\"{name}\" has several handlers of that name. Name one of: [{string.Join(", ", several.Select(known => known.Id))}].")
            { IsConfidential = true },
        };

    private async Task OrderForHandlerAsync(string name, ServiceCommand order, CancellationToken cancellationToken)
    {
        await WriteForHandlerAsync(name, order, term: 0, cancellationToken).ConfigureAwait(false);

        // So that the caller's next request at this node meets the effect.
        await ((Task)Service.CatchUpAsync(cancellationToken).AsTask()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>With all that was committed when this was called.</summary>
    private async Task<EventLog> ReadEventLogAsync(Administrator? by, string name, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(name);
        _ = await Service.CatchUpAsync(cancellationToken).ConfigureAwait(false);
        (EventLog? events, string? outage) = await AskLoopAsync(by, (node, _) => Read(node.Machines!.Set.Find(name)), cancellationToken).ConfigureAwait(false);
        if (events is not null) return outage is null ? events : throw new StateMachineHaltedException(outage);
        string names = string.Join(", ", Handlers.Machines.Select(machine => machine.Name));
        throw new InvalidRequestException($"This node has no state machine of that name with stored events. It has: [{names}].") { IsConfidential = true };

        static (EventLog?, string?) Read(Replica? replica) => (replica?.Code?.Service?.Applied.Events, replica?.Outage);
    }
}
