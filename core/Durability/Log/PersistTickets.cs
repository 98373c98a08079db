using DEngine.Core.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Persistence;

/// <summary>
/// Lets a node learn what is durable without ever blocking. When a batch is submitted to the disk, it is sealed: it gets a ticket, which is its
/// sequence number. When the disk reports that ticket as complete, the hard state and the log as of sealing are durable, except for what has been
/// truncated since. Invariant: <see cref="DurableIndex"/> &lt;= last index.
/// </summary>
/// <param name="durableIndex">The last index of the log that was read from disk.</param>
/// <param name="durableHardState">The term and vote that were read from disk.</param>
internal sealed class PersistTickets(long durableIndex, HardState durableHardState)
{
    private readonly Queue<PendingTicket> _pending = new();

    /// <summary>Highest index up to which the log is durable.</summary>
    public long DurableIndex { get; private set; } = durableIndex;

    /// <summary>The last durable term and vote.</summary>
    public HardState DurableHardState { get; private set; } = durableHardState;

    /// <summary>The latest ticket that was issued, or 0 before the first.</summary>
    public long Last { get; private set; }

    /// <summary>The latest ticket that has completed.</summary>
    public long Durable { get; private set; }

    /// <summary>The time at which the oldest batch that is not durable yet was sealed, or null if all batches are durable.</summary>
    public TimeSpan? PendingSince => _pending.TryPeek(out PendingTicket oldest) ? oldest.SealedAt : null;

    /// <summary>Issues the ticket for a batch. The ticket covers the log and the hard state as they are now.</summary>
    public long Seal(long lastIndex, HardState hardState, TimeSpan now)
    {
        Invariant.Holds(lastIndex >= DurableIndex, "the durable index does not exceed the last log index (D1)", lastIndex, DurableIndex);
        Invariant.Holds(hardState.Term >= DurableHardState.Term, "the term never decreases (E2)", hardState, DurableHardState);
        _pending.Enqueue(new PendingTicket(++Last, lastIndex, hardState, now));
        return Last;
    }

    /// <summary>Records that a ticket has completed, so that everything up to it is durable.</summary>
    public void Complete(long ticket)
    {
        Invariant.Holds(ticket <= Last, "only tickets that were issued are completed (D3)", ticket, Last);
        while (_pending.TryPeek(out PendingTicket done) && done.Ticket <= ticket)
        {
            _pending.Dequeue();
            Invariant.Holds(done.LastIndex >= DurableIndex, "completing a ticket never lowers the durable index (D2)", done.LastIndex, DurableIndex);
            DurableIndex = done.LastIndex;
            DurableHardState = done.HardState;
            Durable = done.Ticket;
        }

        Invariant.Holds(Durable >= ticket, "a completed ticket is durable", Durable, ticket);
    }

    /// <summary>
    /// Records that the log was truncated after <paramref name="lastIndex"/>. Pending tickets then cover nothing beyond that index, whatever is appended there
    /// next. This prevents an ABA race, in which an old completion would cover an entry that has replaced the one that it wrote (invariant D2).
    /// </summary>
    public void Truncate(long lastIndex)
    {
        DurableIndex = Math.Min(DurableIndex, lastIndex);
        for (int i = _pending.Count; i > 0; i--)
        {
            PendingTicket ticket = _pending.Dequeue();
            _pending.Enqueue(ticket with { LastIndex = Math.Min(ticket.LastIndex, lastIndex) });
        }
    }

    /// <summary>
    /// Records that the log restarts after a durable snapshot. The snapshot makes everything up to its index durable, regardless of pending tickets.
    /// </summary>
    public void Restart(long snapshotIndex)
    {
        for (int i = _pending.Count; i > 0; i--) _pending.Enqueue(_pending.Dequeue() with { LastIndex = snapshotIndex });
        DurableIndex = snapshotIndex;
    }

    /// <summary>Called at the end of every pass.</summary>
    public void CheckInvariants(long lastIndex, HardState hardState)
    {
        Invariant.Holds(DurableIndex <= lastIndex, "the durable index does not exceed the last log index (D1)", DurableIndex, lastIndex);
        Invariant.Holds(DurableHardState.Term <= hardState.Term, "the durable term does not exceed the current term", DurableHardState, hardState);
        Invariant.Holds(Durable + _pending.Count == Last, "every issued ticket is durable or pending (D3)", Durable, Last);
    }

    private readonly record struct PendingTicket(long Ticket, long LastIndex, HardState HardState, TimeSpan SealedAt);
}
