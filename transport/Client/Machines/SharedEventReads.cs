using DEngine.Protocol.Services;

namespace DEngine.Services;

/// <summary>
/// Lets all readers of one client share their requests for events. No matter how many readers a service has, at most three requests are in progress for it: one
/// that waits for the next event, one for readers that have just missed that request, and one for readers that are further behind. No page is cached and no
/// request waits for a reader, so a slow reader costs only the page that it is reading. Thread-safe.
/// </summary>
internal sealed class SharedEventReads
{
    private readonly Lock _gate = new();

    /// <summary>The requests in progress that wait for the next event, by service name.</summary>
    private readonly Dictionary<string, Wait> _waits = [];

    /// <summary>
    /// The queues for readers that have just missed the waiting request, and for readers of older events. They are separate, so that a reader that
    /// has caught up never waits for readers of older events. A new reader counts as a reader of older events.
    /// </summary>
    private readonly EventQueues _recent = new(), _behind = new();

    /// <summary>Returns a page that <see cref="EventPage.Serves"/> a position. The page may begin before that position, and may be empty.</summary>
    /// <param name="channel">The channel to the service.</param>
    /// <param name="after">The reader's position.</param>
    /// <param name="isCaughtUp">Whether a node has reported to the reader that this position is the newest.</param>
    /// <param name="cancellationToken">Cancels the wait of this reader only.</param>
    public async Task<EventPage> NextPageAsync(IServiceChannel channel, EventPosition after, bool isCaughtUp, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (isCaughtUp && WaitOf(channel, after) is var wait && wait.After.Number <= after.Number)
        {
            EventPage? page = (await wait.Response.WaitAsync(cancellationToken).ConfigureAwait(false)).PageOrThrow();
            if (page?.Serves(wait.After, after) == true) return page;
        }

        return await (isCaughtUp ? _recent : _behind).ReadAsync(channel, after, cancellationToken).ConfigureAwait(false);
    }

    private Wait WaitOf(IServiceChannel channel, EventPosition after)
    {
        lock (_gate)
        {
            if (_waits.TryGetValue(channel.Name, out Wait? wait)) return wait;
            return _waits[channel.Name] = new Wait(after, Task.Run(() => WaitAsync(channel, after)));
        }
    }

    /// <summary>
    /// Waits for the next event. The request continues when its readers leave, because a node cannot be told to stop waiting, so short-lived readers would
    /// otherwise flood it with requests.
    /// </summary>
    private async Task<EventResponse> WaitAsync(IServiceChannel channel, EventPosition after)
    {
        EventResponse response = await EventResponse.AskAsync(channel, after, channel.EventWait, CancellationToken.None).ConfigureAwait(false);
        lock (_gate) _waits.Remove(channel.Name);
        return response;
    }

    private sealed record Wait(EventPosition After, Task<EventResponse> Response);
}
