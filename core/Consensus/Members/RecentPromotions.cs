using DEngine.Protocol.Primitives;

namespace DEngine.Core.Members;

/// <summary>
/// Remembers which members have recently become voters. A snapshot can remove that fact from the log within seconds, and a repeated request to replace such a
/// member must still be told that it has succeeded (Z10).
/// </summary>
internal sealed class RecentPromotions
{
    /// <summary>Long enough for an operator to retry. A later request is more likely a mistake, such as a wrong node id.</summary>
    private static readonly TimeSpan Retention = TimeSpan.FromHours(1);

    private readonly Dictionary<NodeId, TimeSpan> _promotedAt = [];

    /// <summary>Called when a configuration has been appended to the log.</summary>
    public void OnAppended(Membership before, Membership after, TimeSpan now)
    {
        foreach (NodeId voter in after.Voters)
        {
            if (before.Find(voter) is { IsVoter: false }) _promotedAt[voter] = now;
        }
    }

    public bool Contains(NodeId voter, TimeSpan now) => _promotedAt.TryGetValue(voter, out TimeSpan at) && now - at < Retention;
}
