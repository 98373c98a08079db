namespace DEngine.Server.Metrics;

/// <summary>A histogram of a leader's round trips to each member, with one measurement for each scrape. Any thread.</summary>
internal sealed class PeerRoundTrips
{
    private readonly Lock _gate = new();
    private readonly Dictionary<uint, (long[] Buckets, double Seconds)> _members = [];

    /// <summary>Only a leader has round trips. A node that has led forgets the members that have left since.</summary>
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
