using System.Diagnostics;
using DEngine.Core.StateMachine.Services;
using DEngine.Network.Service;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Services;

namespace DEngine.StateMachines;

/// <summary>Reads pages of a node's stored events, and waits for the next event. A waiting reader holds only a position, and no events. Thread-safe.</summary>
internal sealed class EventPages(StoreService service, MachineReader reader)
{
    /// <summary>The maximum number of remote requests that may wait for an event on one node.</summary>
    public const int WaitersMax = 10_000;

    /// <summary>The target size of a page. A page ends with the event that exceeds it.</summary>
    private const int PageBytes = 256 << 10;

    private int _waiters;

    /// <param name="machine">A state machine that has a <see cref="HostedMachine.Service"/>.</param>
    /// <param name="read">The request.</param>
    /// <param name="isVisible">
    /// Decides by an event's name whether the reader may see it. Null if the reader is the embedding application, which gets all events.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>A page as described at <see cref="ServiceResponse.Events"/>. It has no events if the wait timed out.</returns>
    public async Task<EventPage> ReadAsync(HostedMachine machine, ServiceRead.Events read, Predicate<string>? isVisible, CancellationToken cancellationToken)
    {
        (EventPosition after, bool hasCaughtUp, long began) = (read.After, false, Stopwatch.GetTimestamp());
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            Task nextEvents = machine.NextEvents;
            EventLog log = await PublishedAsync(machine, cancellationToken).ConfigureAwait(false);
            EventPage page = log.Read(after, isVisible ?? (static _ => true), PageBytes);
            if (page.Status is EventPageStatus.Future or EventPageStatus.OtherHistory)
            {
                // The reader may come from a node that is ahead of this one.
                if (hasCaughtUp) return page with { Status = EventPageStatus.OtherHistory, Next = log.Dropped };
                hasCaughtUp = await service.CatchUpAsync(cancellationToken).ConfigureAwait(false);
                continue;
            }

            TimeSpan left = read.Wait - Stopwatch.GetElapsedTime(began);
            if (page.Status != EventPageStatus.Ok || page.Events.Count > 0 || left <= TimeSpan.Zero) return page;
            after = page.Next;
            if (after == page.Newest && !await WaitAsync(nextEvents, left, isCounted: isVisible is not null, cancellationToken).ConfigureAwait(false))
                return page;
        }
    }

    /// <summary>Returns the currently published events, or throws if this node must not serve its state.</summary>
    public async Task<EventLog> PublishedAsync(HostedMachine machine, CancellationToken cancellationToken)
    {
        if (service.Errors.Rejection() is { } rejection) throw rejection;
        if (!service.Loop.Admits(ReadConsistency.Eventual)) _ = await service.CatchUpAsync(cancellationToken).ConfigureAwait(false);
        return await reader.ReadPublishedAsync(machine, () => machine.Service!.Published.Events, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Waits for the next events. Returns false if the wait times out.</summary>
    private async Task<bool> WaitAsync(Task nextEvents, TimeSpan timeout, bool isCounted, CancellationToken cancellationToken)
    {
        try
        {
            if (isCounted && Interlocked.Increment(ref _waiters) > WaitersMax)
                throw new OverloadedException($"Too many event readers: {WaitersMax} are already waiting on this node. Retry later, or use another node.");

            // A timeout does not throw, because it happens on every request of an idle reader.
            using var over = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            over.CancelAfter(timeout);
            await nextEvents.WaitAsync(over.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellationToken.ThrowIfCancellationRequested();
            return nextEvents.IsCompleted;
        }
        finally
        {
            if (isCounted) Interlocked.Decrement(ref _waiters);
        }
    }
}
