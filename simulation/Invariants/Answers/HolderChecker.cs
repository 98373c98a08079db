using DEngine.Simulation.Contents;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Invariants.Answers;

/// <summary>
/// Judges what holders believe. No two believe in the lock at once, its fencing numbers rise, and a holder is told before the model has lost its key. The
/// promise ends with an accepted loss, and with clocks that run ahead by a tenth of the time to live.
/// </summary>
internal sealed class HolderChecker(SimulatedWorld world)
{
    private readonly List<(string Holder, string Key, TimeSpan TimeToLive)> _believers = [];
    private long _fencing;

    public void OnBelieves(string holder, string key, TimeSpan timeToLive, long fencing)
    {
        world.Contents.Add(Quantity.KeptLocks);
        if (IsPromised(timeToLive))
        {
            foreach ((string other, _, _) in _believers.Where(believer => IsPromised(believer.TimeToLive)))
                throw new ViolationException($"LOCK {holder} and {other} believe in the lock at once");
            if (fencing <= _fencing) throw new ViolationException($"LOCK {holder} gets the fencing number {fencing} after {_fencing}");
            _fencing = fencing;
        }

        _believers.Add((holder, key, timeToLive));
    }

    public void OnDisbelieves(string holder) => _believers.RemoveAll(believer => believer.Holder == holder);

    /// <summary>Entries may have been committed.</summary>
    public void Look()
    {
        foreach ((string holder, string key, TimeSpan timeToLive) in _believers)
        {
            if (!world.States.At(world.States.LastIndex).Records.ContainsKey(key) && IsPromised(timeToLive))
                throw new ViolationException($"LOCK {holder} believes in the lock, and its key {key} is gone");
        }
    }

    private bool IsPromised(TimeSpan timeToLive)
    {
        SimulatedClock[] clocks = [.. world.Nodes.ToArray().Select(node => node.Clock)];
        double aheadMs = (Math.Max(0, clocks.Max(clock => clock.RateMax) - 1) * timeToLive.TotalMilliseconds)
            + clocks.Sum(clock => clock.JumpedMsSince(world.Queue.Now - timeToLive));
        return !world.Branches.HasForked && aheadMs < timeToLive.TotalMilliseconds / 10;
    }
}
