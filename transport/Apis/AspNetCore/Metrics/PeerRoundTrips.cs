namespace DEngine.Server.Metrics;

/// <summary>A histogram of the leader's round-trip times to each member, with one measurement per scrape. Thread-safe.</summary>
internal sealed class PeerRoundTrips
{
    private readonly Lock _gate = new();
    private readonly Dictionary<uint, (long[] Buckets, double Seconds)> _members = [];

    /// <summary>
    /// Records the current round-trip times, which only a leader has. It also drops removed members, even on a node that is no longer the leader.
    /// </summary>
    public void Observe(EngineStatus node)
    {
        lock (_gate)
        {
            foreach (uint removed in _members.Keys.Except(node.Members.Select(member => member.Id)).ToArray()) _members.Remove(removed);
            foreach (EngineMember member in node.Members)
            {
                if (member.Id == node.NodeId || member.RoundTrip is not { TotalSeconds: var seconds }) continue;
                (long[] buckets, double sum) = _members.GetValueOrDefault(member.Id, (new long[EngineMetrics.SecondsBounds.Length + 1], 0));
                buckets[EngineMetrics.SecondsBounds.Count(bound => bound < seconds)]++;
                _members[member.Id] = (buckets, sum + seconds);
            }
        }
    }

    public (uint Id, long[] Buckets, double Seconds)[] Read()
    {
        lock (_gate) return [.. _members.Select(member => (member.Key, member.Value.Buckets.ToArray(), member.Value.Seconds))];
    }
}
