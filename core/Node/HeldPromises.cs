using DEngine.Core.Output;

namespace DEngine.Core.Nodes;

/// <summary>
/// Promises that wait for the disk, each behind the ticket that it rests on (D1). Behind a ticket there is one of each kind for each peer, the newest, however
/// long the disk takes and however often a leader asks meanwhile (S3).
/// </summary>
internal sealed class HeldPromises
{
    private readonly Queue<(long Ticket, Outbox Messages)> _held = new();
    private readonly Stack<Outbox> _spare = new();
    private (long Ticket, Outbox Messages) _last;

    /// <summary>Messages that wait.</summary>
    public int Count { get; private set; }

    /// <summary>Takes over what has been promised and leaves the outbox empty. Tickets do not fall.</summary>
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

    /// <summary>The oldest that wait, if their ticket is back; null: none are due. <see cref="OnSent"/> follows.</summary>
    public Outbox? Due(long durableTicket) =>
        _held.TryPeek(out (long Ticket, Outbox Messages) oldest) && oldest.Ticket <= durableTicket ? oldest.Messages : null;

    /// <summary>The oldest have left.</summary>
    public void OnSent()
    {
        Outbox sent = _held.Dequeue().Messages;
        Count -= sent.Count;
        sent.Clear();
        _spare.Push(sent);
    }
}
