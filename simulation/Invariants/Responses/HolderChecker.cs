using DEngine.Simulation.Contents;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Invariants.Responses;

/// <summary>
/// Checks what lock holders believe. No two processes may believe that they hold the lock at the same time, fencing tokens must increase, and a holder must be
/// notified before its lease has ended in the model. A holder whose key was deleted must be notified within its time to live, whatever its node does with
/// watches. These guarantees end with an accepted data loss, or when clocks run ahead by a tenth of the time to live.
/// </summary>
internal sealed class HolderChecker(SimulatedWorld world)
{
    private readonly List<AssumedHolder> _assumedHolders = [];
    private long _fencing;

    public void OnLockAcquired(string holder, string key, TimeSpan timeToLive, long fencing, long lease = 0)
    {
        world.Contents.Add(Quantity.KeptLocks);
        var believer = new AssumedHolder(holder, key, timeToLive, lease);
        if (AreGuaranteesInEffect(timeToLive) && !IsDeposed(believer))
        {
            foreach (AssumedHolder other in _assumedHolders.Where(other => AreGuaranteesInEffect(other.TimeToLive) && !IsDeposed(other)))
                throw new ViolationException($"LOCK {holder} and {other.Holder} believe that they hold the lock at the same time");
            if (fencing <= _fencing) throw new ViolationException($"LOCK {holder} gets the fencing number {fencing} after {_fencing}");
            _fencing = fencing;
        }

        _assumedHolders.Add(believer);
    }

    public void OnLockEnded(string holder) => _assumedHolders.RemoveAll(believer => believer.Holder == holder);

    /// <summary>Checks the holders against the latest committed state. Call it whenever entries may have been committed.</summary>
    public void Observe()
    {
        foreach (AssumedHolder believer in _assumedHolders)
        {
            if (HasKey(believer) || !AreGuaranteesInEffect(believer.TimeToLive)) continue;
            if (!HasLease(believer))
                throw new ViolationException($"LOCK {believer.Holder} believes that it holds the lock, but its key {believer.Key} is gone");
            believer.DeposedAt ??= world.Queue.Now;
            if (world.Queue.Now - believer.DeposedAt > believer.TimeToLive)
                throw new ViolationException($"LOCK {believer.Holder} believes that it holds the lock a full TTL after its key {believer.Key} was deleted");
        }
    }

    /// <summary>Returns true if the holder's key was deleted while its lease is still alive, which no holder can know immediately.</summary>
    private bool IsDeposed(AssumedHolder believer) => !HasKey(believer) && HasLease(believer);

    private bool HasKey(AssumedHolder believer) => world.States.At(world.States.LastIndex).Records.ContainsKey(believer.Key);

    private bool HasLease(AssumedHolder believer) => world.States.At(world.States.LastIndex).Store.Leases.ContainsKey(believer.Lease);

    private bool AreGuaranteesInEffect(TimeSpan timeToLive)
    {
        SimulatedClock[] clocks = [.. world.Nodes.ToArray().Select(node => node.Clock)];
        double aheadMs = (Math.Max(0, clocks.Max(clock => clock.RateMax) - 1) * timeToLive.TotalMilliseconds)
            + clocks.Sum(clock => clock.JumpedMsSince(world.Queue.Now - timeToLive));
        return !world.Branches.HasForked && aheadMs < timeToLive.TotalMilliseconds / 10;
    }

    private sealed record AssumedHolder(string Holder, string Key, TimeSpan TimeToLive, long Lease)
    {
        public TimeSpan? DeposedAt { get; set; }
    }
}
