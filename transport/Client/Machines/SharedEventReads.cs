using DEngine.Protocol.Services;

namespace DEngine.Services;

/// <summary>
/// Lets all readers of one client share their requests for events. However many read a service, at most three requests are under way for it: one that waits for
/// the next event, one for readers that have just missed that request, and one for those that are further behind. No page is kept and no request waits for a
/// reader, so a slow reader costs only the page that it is reading. Any thread.
/// </summary>
internal sealed class SharedEventReads
{
    private readonly Lock _gate = new();

    /// <summary>By service, while a request is under way.</summary>
    private readonly Dictionary<string, Wait> _waits = [];

    /// <summary>Two queues, so that a reader that has caught up never waits behind those that read the past. A new reader counts as one of those.</summary>
    private readonly EventQueues _recent = new(), _behind = new();

    /// <summary>A page that <see cref="EventPage.Serves"/> a position. It may begin before that position, and may be empty.</summary>
    /// <param name="channel">The way to the service.</param>
    /// <param name="after">The reader's position.</param>
    /// <param name="isCaughtUp">A node has told the reader that this position is the newest.</param>
    /// <param name="cancellationToken">Ends the waiting of this reader alone.</param>
    public async Task<EventPage> NextPageAsync(IServiceChannel channel, EventPosition after, bool isCaughtUp, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (isCaughtUp && WaitOf(channel, after) is var wait && wait.After.Number <= after.Number)
        {
            EventPage? page = (await wait.Answer.WaitAsync(cancellationToken).ConfigureAwait(false)).PageOrThrow();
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

    /// <summary>It goes on when its readers leave. A node cannot be told to stop waiting, so readers that come and go would fill it with requests.</summary>
    private async Task<EventAnswer> WaitAsync(IServiceChannel channel, EventPosition after)
    {
        EventAnswer answer = await EventAnswer.AskAsync(channel, after, channel.EventWait, CancellationToken.None).ConfigureAwait(false);
        lock (_gate) _waits.Remove(channel.Name);
        return answer;
    }

    private sealed record Wait(EventPosition After, Task<EventAnswer> Answer);
}
