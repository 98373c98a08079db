using System.Diagnostics;
using DEngine.Core.StateMachine.Services;
using DEngine.Network.Service;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Services;

namespace DEngine.StateMachines;

/// <summary>Reads pages of a node's stored events, and waits for the next event. A waiting reader holds a position and no events. Any thread.</summary>
internal sealed class EventPages(StoreService service, MachineReader reader)
{
    /// <summary>Remote requests that wait for an event at one node.</summary>
    public const int WaitersMax = 10_000;

    /// <summary>A page ends with the event that exceeds this.</summary>
    private const int PageBytes = 256 << 10;

    private int _waiters;

    /// <param name="machine">Has a <see cref="HostedMachine.Service"/>.</param>
    /// <param name="read">What is asked.</param>
    /// <param name="isVisible">By the name of an event; null: the reader is the embedding application, and gets all.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <returns>See <see cref="ServiceAnswer.Events"/>. It has no events if the time is over.</returns>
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
            if (after == page.Newest && !await WaitAsync(nextEvents, left, isCounted: isVisible is not null, cancellationToken).ConfigureAwait(false)) return page;
        }
    }

    /// <summary>The events as they are now, unless this node must not show its state.</summary>
    public async Task<EventLog> PublishedAsync(HostedMachine machine, CancellationToken cancellationToken)
    {
        if (service.Errors.Refusal() is { } refusal) throw refusal;
        if (!service.Loop.Admits(ReadConsistency.Eventual)) _ = await service.CatchUpAsync(cancellationToken).ConfigureAwait(false);
        return await reader.ReadPublishedAsync(machine, () => machine.Service!.Published.Events, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>False: the time is over.</summary>
    private async Task<bool> WaitAsync(Task nextEvents, TimeSpan patience, bool isCounted, CancellationToken cancellationToken)
    {
        try
        {
            if (isCounted && Interlocked.Increment(ref _waiters) > WaitersMax)
                throw new OverloadedException($"Too many event readers: {WaitersMax} are already waiting on this node. Retry later, or use another node.");

            // The timeout is not thrown, because an idle reader meets it with every request.
            using var over = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            over.CancelAfter(patience);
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
