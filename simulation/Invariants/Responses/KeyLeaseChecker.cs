using DEngine.Simulation.Contents;
using DEngine.Simulation.Model;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Invariants.Responses;

/// <summary>
/// Checks key leases against true time. A lease must live for its time to live from when its last acknowledged renewal was sent, minus the amount by which
/// clocks have run ahead. A lock that is based on leases has one holder at a time, and its fencing tokens increase. An accepted data loss may discard
/// renewals, so it ends both guarantees.
/// </summary>
internal sealed class KeyLeaseChecker(SimulatedWorld world)
{
    private readonly Dictionary<(long Id, long Granted), TimeSpan> _renewedAt = [], _expiredAt = [];
    private (int Client, ModelLease Lease)? _holder;
    private long _fencing;
    private long _checkedIndex;

    /// <summary>Checks the leases that newly committed entries have expired. Call it whenever entries may have been committed.</summary>
    public void Observe()
    {
        while (_checkedIndex < world.States.LastIndex)
        {
            foreach (ModelLease lease in world.States.At(++_checkedIndex).Store.Expired) OnExpired(lease);
        }
    }

    public void OnExpired(ModelLease lease)
    {
        world.Contents.Add(Quantity.ExpiredLeases);
        _expiredAt[(lease.Id, lease.Granted)] = world.Queue.Now;
        Check(lease);
    }

    /// <summary>Records that a client has learned that a grant or renewal was applied.</summary>
    public void OnRenewed(ModelLease lease, TimeSpan sentAt)
    {
        if (sentAt >= _renewedAt.GetValueOrDefault((lease.Id, lease.Granted))) _renewedAt[(lease.Id, lease.Granted)] = sentAt;
        Check(lease);
    }

    /// <summary>
    /// Records that a client has acquired the lock, because its key is the oldest of the keys that wait for it. The client holds the lock for as long as
    /// it can rely on its lease.
    /// </summary>
    public void OnLocked(int client, ModelLease lease, long fencing)
    {
        if (world.Branches.HasForked || !IsGuaranteedAlive(lease, world.Queue.Now)) return;
        if (_holder is { } holder && holder.Client != client && IsGuaranteedAlive(holder.Lease, world.Queue.Now))
            throw new ViolationException($"LOCK client {client} gets the lock while client {holder.Client} holds it");
        if (fencing <= _fencing) throw new ViolationException($"LOCK client {client} gets the fencing number {fencing} after {_fencing}");
        (_holder, _fencing) = ((client, lease), fencing);
        world.Contents.Add(Quantity.HeldLocks);
    }

    /// <summary>Records that a client stops relying on the lock, before it notifies the cluster.</summary>
    public void OnUnlocking(int client)
    {
        if (_holder?.Client == client) _holder = null;
    }

    private void Check(ModelLease lease)
    {
        if (world.Branches.HasForked || !_expiredAt.TryGetValue((lease.Id, lease.Granted), out TimeSpan at) || !IsGuaranteedAlive(lease, at)) return;
        TimeSpan lived = at - _renewedAt[(lease.Id, lease.Granted)];
        throw new ViolationException($"TTL lease {lease.Id} of {lease.TimeToLiveMs} ms ends {lived.TotalMilliseconds:F3} ms after a renewal was sent");
    }

    private bool IsGuaranteedAlive(ModelLease lease, TimeSpan at)
    {
        if (!_renewedAt.TryGetValue((lease.Id, lease.Granted), out TimeSpan sentAt)) return false;
        SimulatedClock[] clocks = [.. world.Nodes.ToArray().Select(node => node.Clock)];
        double countedMs = lease.TimeToLiveMs - clocks.Sum(clock => clock.JumpedMsSince(sentAt));
        return (at - sentAt).TotalMilliseconds * clocks.Max(clock => clock.RateMax) < countedMs;
    }
}
