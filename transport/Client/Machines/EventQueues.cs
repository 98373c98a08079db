using DEngine.Protocol.Services;

namespace DEngine.Services;

/// <summary>
/// Queues, for each service, the readers that want events which are already stored. One request at a time is sent, for the reader that has waited longest, and
/// its page is given to every reader that it serves. Thread-safe.
/// </summary>
internal sealed class EventQueues
{
    private readonly Lock _gate = new();

    /// <summary>The queues by service name. A service has a queue while <see cref="ServeAsync"/> runs for it.</summary>
    private readonly Dictionary<string, LinkedList<Reader>> _queues = [];

    /// <inheritdoc cref="SharedEventReads.NextPageAsync"/>
    public async Task<EventPage> ReadAsync(IServiceChannel channel, EventPosition after, CancellationToken cancellationToken)
    {
        var place = new LinkedListNode<Reader>(new Reader(after));
        lock (_gate)
        {
            if (!_queues.TryGetValue(channel.Name, out LinkedList<Reader>? queue))
            {
                LinkedList<Reader> added = queue = _queues[channel.Name] = [];
                _ = Task.Run(() => ServeAsync(channel, added), CancellationToken.None);
            }

            queue.AddLast(place);
        }

        try
        {
            return (await place.Value.Response.Task.WaitAsync(cancellationToken).ConfigureAwait(false)).PageOrThrow()!;
        }
        finally
        {
            lock (_gate) place.List?.Remove(place);
        }
    }

    private async Task ServeAsync(IServiceChannel channel, LinkedList<Reader> queue)
    {
        while (NextReaders(channel.Name, queue) is [var first, ..] places)
        {
            EventPosition asked = first.Value.After;
            EventResponse response = await EventResponse.AskAsync(channel, asked, TimeSpan.Zero, CancellationToken.None).ConfigureAwait(false);
            foreach (LinkedListNode<Reader> place in places.Where(
                place => response.Error is not null || response.Page?.Serves(asked, place.Value.After) == true))
            {
                lock (_gate) place.List?.Remove(place);
                place.Value.Response.SetResult(response);
            }
        }
    }

    /// <summary>
    /// Returns the readers that are queued now. A reader that arrives later waits for the next request, so it never gets a response that was authorized with
    /// permissions from before it started.
    /// </summary>
    private List<LinkedListNode<Reader>> NextReaders(string service, LinkedList<Reader> queue)
    {
        List<LinkedListNode<Reader>> places = [];
        lock (_gate)
        {
            for (LinkedListNode<Reader>? place = queue.First; place is not null; place = place.Next) places.Add(place);
            if (places.Count == 0) _queues.Remove(service);
        }

        return places;
    }

    private sealed record Reader(EventPosition After)
    {
        public TaskCompletionSource<EventResponse> Response { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
