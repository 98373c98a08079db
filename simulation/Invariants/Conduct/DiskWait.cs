namespace DEngine.Simulation.Invariants.Conduct;

/// <summary>What a node has given its disk and not got back, by the node's clock.</summary>
internal sealed class DiskWait
{
    private readonly Queue<(long Ticket, TimeSpan Since)> _writes = new();
    private readonly Queue<TimeSpan> _reads = new();
    private TimeSpan? _readWentOnAt;
    private TimeSpan _longestWrite;

    public bool IsWriting => _writes.Count > 0;

    /// <summary>A write may have waited for room, and not for a disk that hangs.</summary>
    public bool HasBeenFull { get; set; }

    /// <summary>Whether the disk has surely hung for so long, beyond what it may need if it is only slow.</summary>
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

    public void OnReadGoesOn(TimeSpan now) => _readWentOnAt = now;

    /// <summary>Whether a write, or a read of a snapshot, has waited for so long without news.</summary>
    public bool HasWaited(TimeSpan time, TimeSpan now) =>
        (_writes.TryPeek(out (long, TimeSpan Since) write) && now - write.Since >= time)
        || (_reads.TryPeek(out TimeSpan read) && now - read >= time && !(now - _readWentOnAt < time));
}
