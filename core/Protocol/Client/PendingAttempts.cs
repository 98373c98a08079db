namespace DEngine.Protocol.Client;

/// <summary>Tracks the attempts that were sent over a connection and have no response yet, in the order in which they were sent.</summary>
internal sealed class PendingAttempts
{
    private readonly Queue<Sent> _order = new();
    private readonly HashSet<ulong> _waiting = [];

    /// <summary>The time at which the oldest pending attempt was sent, or null if none is pending.</summary>
    public TimeSpan? Oldest
    {
        get
        {
            while (_order.TryPeek(out Sent first))
            {
                if (_waiting.Contains(first.Attempt)) return first.At;
                _order.Dequeue();
            }

            return null;
        }
    }

    public void Add(ulong attempt, TimeSpan now)
    {
        _waiting.Add(attempt);
        _order.Enqueue(new Sent(attempt, now));
    }

    public void Remove(ulong attempt) => _waiting.Remove(attempt);

    /// <summary>Removes the oldest pending attempt. Returns false if there is none.</summary>
    public bool TryTake(out ulong attempt)
    {
        while (_order.TryDequeue(out Sent first))
        {
            attempt = first.Attempt;
            if (_waiting.Remove(attempt)) return true;
        }

        attempt = 0;
        return false;
    }

    private readonly record struct Sent(ulong Attempt, TimeSpan At);
}
