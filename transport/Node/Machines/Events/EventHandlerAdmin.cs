using DEngine.Core.StateMachine.Services;
using DEngine.Engine;
using DEngine.Network.Access;
using DEngine.Protocol.Services;

namespace DEngine.Events;

/// <summary>Executes the admin requests about a stuck event handler. See docs/guides/services.md. Thread-safe.</summary>
internal sealed class EventHandlerAdmin(NodeContext context, ServiceAdmin admin)
{
    /// <summary>How long a skip waits for the log to record the events that were handled just before the stuck one.</summary>
    private static readonly TimeSpan ProgressTimeout = TimeSpan.FromSeconds(1);

    public async Task<bool> SkipEventAsync(Administrator? by, string name, string handler, EventPosition position, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(handler);
        for (TimeSpan until = context.Clock.Now + ProgressTimeout; ; await Task.Delay(LoopCalls.Pause, cancellationToken).ConfigureAwait(false))
        {
            EventLog events = (await admin.ReadAsync(by, name, cancellationToken).ConfigureAwait(false)).Events;
            HandlerPosition known = FindHandler(events, name, handler) ?? throw new InvalidRequestException(
                $"No such event handler is recorded for \"{name}\". Recorded handlers: [{string.Join(", ", events.Handlers.Select(other => other.Id))}].")
            { IsConfidential = true };
            StoredEvent? named = position.Number > events.Dropped.Number ? events.After(position.Number - 1).FirstOrDefault() : null;
            if (position.Number <= 0 || position.Number > events.Newest.Number || (named is not null && position.History != 0 && named.Position != position))
                throw new InvalidRequestException(
                    $"\"{name}\" has no event {position}. Nothing was skipped. `dengine machine show {name}` shows the position of each handler.");
            if (named is not null && named.Name != known.Id.Event)
                throw new InvalidRequestException(
                    $"Event {position} of \"{name}\" is a {named.Name}, which the handler {known.Id} does not handle. Nothing was skipped.");
            if (named is null || !known.Needs(named)) return false;

            StoredEvent next = events.After(known.Handled).First(known.Needs);
            if (next.Position == named.Position)
            {
                _ = await admin.SendAsync(name, [new ServiceCommand.Handled(known.Id.ToString(), position.Number)], cancellationToken).ConfigureAwait(false);
                return true;
            }

            if (context.Clock.Now > until)
                throw new InvalidRequestException(
                    $"The handler {known.Id} is at event {next.Position}, and only that event can be skipped. Nothing was skipped.");
        }
    }

    public async Task<bool> RemoveEventHandlerAsync(Administrator? by, string name, string handler, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(handler);
        if (FindHandler((await admin.ReadAsync(by, name, cancellationToken).ConfigureAwait(false)).Events, name, handler) is not { } known) return false;
        _ = await admin.SendAsync(name, [new ServiceCommand.RemoveHandler(known.Id.ToString())], cancellationToken).ConfigureAwait(false);
        return true;
    }

    private static HandlerPosition? FindHandler(EventLog events, string name, string handler) =>
        events.Find(handler) ?? events.Handlers.Where(known => known.Id.Name == handler).ToArray() switch
        {
            [] => null,
            [var only] => only,
            var several => throw new InvalidRequestException(
                $"\"{name}\" has several event handlers with that name, for different event types. "
                + $"Specify one of: [{string.Join(", ", several.Select(known => known.Id))}].")
            { IsConfidential = true },
        };
}
