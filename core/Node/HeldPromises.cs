using DEngine.Core.Output;

namespace DEngine.Core.Nodes;

/// <summary>
/// Holds the promises (messages such as votes, vote requests and acknowledgments) that wait for the disk, each until the ticket that it depends on is durable
/// (D1). For each ticket, only the newest promise of each kind is kept for each peer, however long the disk takes and however often a leader asks in the
/// meantime (S3).
/// </summary>
internal sealed class HeldPromises
{
    private readonly Queue<(long Ticket, Outbox Messages)> _held = new();
    private readonly Stack<Outbox> _spare = new();
    private (long Ticket, Outbox Messages) _last;

    /// <summary>The number of messages that are held.</summary>
    public int Count { get; private set; }

    /// <summary>Takes over the promises in an outbox, and leaves the outbox empty. Tickets must not decrease from one call to the next.</summary>
    public void Add(long ticket, Outbox promises)
    {
        if (promises.IsEmpty) return;
        if (_held.Count == 0 || _last.Ticket != ticket)
        {
            _last = (ticket, _spare.TryPop(out Outbox? spare) ? spare : new Outbox());
            _held.Enqueue(_last);
        }

        Count -= _last.Messages.Count;
        _last.Messages.AddPromises(promises);
        Count += _last.Messages.Count;
        promises.Clear();
    }

    /// <summary>Returns the oldest held messages if their ticket is durable, and otherwise null. Call <see cref="OnSent"/> after sending them.</summary>
    public Outbox? Due(long durableTicket) =>
        _held.TryPeek(out (long Ticket, Outbox Messages) oldest) && oldest.Ticket <= durableTicket ? oldest.Messages : null;

    /// <summary>Removes the oldest held messages, which have been sent.</summary>
    public void OnSent()
    {
        Outbox sent = _held.Dequeue().Messages;
        Count -= sent.Count;
        sent.Clear();
        _spare.Push(sent);
    }
}
