using DEngine.Simulation.Contents;
using DEngine.Simulation.Model;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Invariants.Answers;

/// <summary>
/// Judges leases of keys on true time. A lease lives for its time from when its last acknowledged renewal was sent, less what clocks have run ahead. A lock that
/// rests on leases has one holder at a time, and its fencing numbers rise. An accepted loss may take renewals along, so it ends both promises.
/// </summary>
internal sealed class KeyLeaseChecker(SimulatedWorld world)
{
    private readonly Dictionary<(long Id, long Granted), TimeSpan> _renewedAt = [], _expiredAt = [];
    private (int Client, ModelLease Lease)? _holder;
    private long _fencing;
    private long _looked;

    /// <summary>Entries may have been committed.</summary>
    public void Look()
    {
        while (_looked < world.States.LastIndex)
        {
            foreach (ModelLease lease in world.States.At(++_looked).Store.Expired) OnExpired(lease);
        }
    }

    public void OnExpired(ModelLease lease)
    {
        world.Contents.Add(Quantity.ExpiredLeases);
        _expiredAt[(lease.Id, lease.Granted)] = world.Queue.Now;
        Judge(lease);
    }

    /// <summary>A client knows that a grant or renewal has been applied.</summary>
    public void OnRenewed(ModelLease lease, TimeSpan sentAt)
    {
        if (sentAt >= _renewedAt.GetValueOrDefault((lease.Id, lease.Granted))) _renewedAt[(lease.Id, lease.Granted)] = sentAt;
        Judge(lease);
    }

    /// <summary>A client is told that its key is the oldest. It holds the lock for as long as it can count on its lease.</summary>
    public void OnLocked(int client, ModelLease lease, long fencing)
    {
        if (world.Branches.HasForked || !IsPromised(lease, world.Queue.Now)) return;
        if (_holder is { } holder && holder.Client != client && IsPromised(holder.Lease, world.Queue.Now))
            throw new ViolationException($"LOCK client {client} gets the lock while client {holder.Client} holds it");
        if (fencing <= _fencing) throw new ViolationException($"LOCK client {client} gets the fencing number {fencing} after {_fencing}");
        (_holder, _fencing) = ((client, lease), fencing);
        world.Contents.Add(Quantity.HeldLocks);
    }

    /// <summary>A client stops relying on the lock, before it tells the cluster.</summary>
    public void OnUnlocking(int client)
    {
        if (_holder?.Client == client) _holder = null;
    }

    private void Judge(ModelLease lease)
    {
        if (world.Branches.HasForked || !_expiredAt.TryGetValue((lease.Id, lease.Granted), out TimeSpan at) || !IsPromised(lease, at)) return;
        TimeSpan lived = at - _renewedAt[(lease.Id, lease.Granted)];
        throw new ViolationException($"TTL lease {lease.Id} of {lease.TimeToLiveMs} ms ends {lived.TotalMilliseconds:F3} ms after a renewal was sent");
    }

    private bool IsPromised(ModelLease lease, TimeSpan at)
    {
        if (!_renewedAt.TryGetValue((lease.Id, lease.Granted), out TimeSpan sentAt)) return false;
        SimulatedClock[] clocks = [.. world.Nodes.ToArray().Select(node => node.Clock)];
        double countedMs = lease.TimeToLiveMs - clocks.Sum(clock => clock.JumpedMsSince(sentAt));
        return (at - sentAt).TotalMilliseconds * clocks.Max(clock => clock.RateMax) < countedMs;
    }
}
