namespace DEngine.Simulation.Invariants.Behavior;

/// <summary>Tracks a node's outstanding disk operations, by the node's clock.</summary>
internal sealed class DiskWait
{
    private readonly Queue<(long Ticket, TimeSpan Since)> _writes = new();
    private readonly Queue<TimeSpan> _reads = new();
    private TimeSpan? _readProgressAt;
    private TimeSpan _longestWrite;

    public bool IsWriting => _writes.Count > 0;

    /// <summary>Whether the disk has been full, so that a write may have waited for space and not for a hanging disk.</summary>
    public bool HasBeenFull { get; set; }

    /// <summary>Returns true if the disk has definitely been hanging for <paramref name="time"/>, beyond what it may need if it is merely slow.</summary>
    public bool HasHung(TimeSpan time, TimeSpan now) =>
        !HasBeenFull && _writes.TryPeek(out (long, TimeSpan Since) write) && now - write.Since >= time + (_longestWrite * 4);

    public void OnSubmitted(long ticket, TimeSpan now) => _writes.Enqueue((ticket, now));

    public void OnDurable(long ticket, TimeSpan now)
    {
        while (_writes.TryPeek(out (long Ticket, TimeSpan Since) oldest) && oldest.Ticket <= ticket)
        {
            if (now - oldest.Since > _longestWrite) _longestWrite = now - oldest.Since;
            _writes.Dequeue();
        }
    }

    public void OnReadAsked(TimeSpan now) => _reads.Enqueue(now);

    public void OnRead() => _reads.TryDequeue(out _);

    public void OnReadProgress(TimeSpan now) => _readProgressAt = now;

    /// <summary>Returns true if a write, or a read of a snapshot, has waited for <paramref name="time"/> with no sign of progress.</summary>
    public bool HasWaited(TimeSpan time, TimeSpan now) =>
        (_writes.TryPeek(out (long, TimeSpan Since) write) && now - write.Since >= time)
        || (_reads.TryPeek(out TimeSpan read) && now - read >= time && !(now - _readProgressAt < time));
}
