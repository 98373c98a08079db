using DEngine.Core.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Persistence;

/// <summary>
/// Tickets: how a node learns what is durable without ever waiting. A sealed batch carries a ticket; when the ticket comes back, the hard state and the log as
/// they were when it was sealed are durable, less what has been cut since. Invariant: <see cref="DurableIndex"/> &lt;= last index.
/// </summary>
/// <param name="durableIndex">Where the log ends that was read from the disk.</param>
/// <param name="durableHardState">Term and vote as read from the disk.</param>
internal sealed class PersistTickets(long durableIndex, HardState durableHardState)
{
    private readonly Queue<PendingTicket> _pending = new();

    /// <summary>Highest index up to which the log is durable.</summary>
    public long DurableIndex { get; private set; } = durableIndex;

    /// <summary>Term and vote as last made durable.</summary>
    public HardState DurableHardState { get; private set; } = durableHardState;

    /// <summary>The latest ticket handed out; 0 before the first.</summary>
    public long Last { get; private set; }

    /// <summary>The latest ticket that has come back.</summary>
    public long Durable { get; private set; }

    /// <summary>When the oldest batch was sealed that is not durable yet; null when all are.</summary>
    public TimeSpan? PendingSince => _pending.TryPeek(out PendingTicket oldest) ? oldest.SealedAt : null;

    /// <summary>Hands out the ticket of a batch: it vouches for the log and the hard state as they are now.</summary>
    public long Seal(long lastIndex, HardState hardState, TimeSpan now)
    {
        Invariant.Holds(lastIndex >= DurableIndex, "what is durable is in the log (D1)", lastIndex, DurableIndex);
        Invariant.Holds(hardState.Term >= DurableHardState.Term, "the term never falls (E2)", hardState, DurableHardState);
        _pending.Enqueue(new PendingTicket(++Last, lastIndex, hardState, now));
        return Last;
    }

    /// <summary>A ticket has come back: everything up to it is durable.</summary>
    public void Complete(long ticket)
    {
        Invariant.Holds(ticket <= Last, "only tickets that were handed out come back (D3)", ticket, Last);
        while (_pending.TryPeek(out PendingTicket done) && done.Ticket <= ticket)
        {
            _pending.Dequeue();
            Invariant.Holds(done.LastIndex >= DurableIndex, "a ticket takes back nothing that is durable (D2)", done.LastIndex, DurableIndex);
            DurableIndex = done.LastIndex;
            DurableHardState = done.HardState;
            Durable = done.Ticket;
        }

        Invariant.Holds(Durable >= ticket, "a ticket that has come back is durable", Durable, ticket);
    }

    /// <summary>
    /// The log was cut behind <paramref name="lastIndex"/>: tickets under way vouch for no more than that, whatever is appended there next (the "ABA"
    /// race: an old completion must not vouch for an entry that has replaced the one it wrote; invariant D2).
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

    /// <summary>The log begins anew behind a durable snapshot, which vouches for everything up to its end, whatever tickets are under way.</summary>
    public void Restart(long snapshotIndex)
    {
        for (int i = _pending.Count; i > 0; i--) _pending.Enqueue(_pending.Dequeue() with { LastIndex = snapshotIndex });
        DurableIndex = snapshotIndex;
    }

    /// <summary>Called at the end of every pass.</summary>
    public void CheckInvariants(long lastIndex, HardState hardState)
    {
        Invariant.Holds(DurableIndex <= lastIndex, "what is durable is in the log (D1)", DurableIndex, lastIndex);
        Invariant.Holds(DurableHardState.Term <= hardState.Term, "a durable term has been reached", DurableHardState, hardState);
        Invariant.Holds(Durable + _pending.Count == Last, "every ticket handed out is durable or under way (D3)", Durable, Last);
    }

    private readonly record struct PendingTicket(long Ticket, long LastIndex, HardState HardState, TimeSpan SealedAt);
}
