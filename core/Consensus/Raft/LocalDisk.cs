using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Core.Replication;

namespace DEngine.Core.Raft;

/// <summary>What Raft knows about its node's disk: which writes are durable, how long they take, and whether there is free space.</summary>
internal sealed class LocalDisk(RaftOptions options, long lastIndex, HardState hardState)
{
    private readonly DiskLatencyTracker _pace = new(options.ElectionTimeoutMax);

    /// <summary>When the disk last got free space back. Time spent waiting for space does not count as a slow write.</summary>
    private TimeSpan _spaceSince = TimeSpan.MinValue;

    public PersistTickets Tickets { get; } = new(lastIndex, hardState);

    /// <summary>How long a write takes, for comparison with the followers' acknowledgments.</summary>
    public AckLag Lag { get; } = new();

    public NodeResources Resources { get; private set; }

    /// <summary>The highest index up to which the log is durable.</summary>
    public long DurableIndex => Tickets.DurableIndex;

    /// <summary>
    /// The time from which the oldest pending write counts as hung, or null if none is pending. A disk that has been slow gets a grace period, so this may be
    /// in the future.
    /// </summary>
    public TimeSpan? HungSince => WritingSince + _pace.Grace;

    private TimeSpan? WritingSince => Resources.IsStorageFull || Tickets.PendingSince is not { } since ? null : since > _spaceSince ? since : _spaceSince;

    public void OnResources(in NodeResources resources, TimeSpan now)
    {
        if (Resources.IsStorageFull && !resources.IsStorageFull) _spaceSince = now;
        Resources = resources;
    }

    /// <summary>Issues the ticket for a write that makes the log durable up to <paramref name="index"/>.</summary>
    public long BeginWrite(long index, HardState state, TimeSpan now)
    {
        long ticket = Tickets.Seal(index, state, now);
        Lag.OnSent(ticket, now);
        return ticket;
    }

    /// <summary>Records that every write up to <paramref name="ticket"/> is durable.</summary>
    public void OnPersisted(long ticket, TimeSpan now)
    {
        if (ticket > Tickets.Durable && WritingSince is { } since) _pace.OnWritten(now - since, now);
        Tickets.Complete(ticket);
        Lag.OnAcknowledged(ticket, now);
    }
}
