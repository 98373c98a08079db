using DEngine.Core.Members;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Raft;

/// <summary>The feature level of the cluster: what its log may hold (Z14). It stands in the configuration, so it is in effect and taken back as that is.</summary>
public sealed partial class RaftNode
{
    /// <summary>Raises the cluster's feature level to the newest that every member's program knows.</summary>
    /// <param name="now">The instant of the request.</param>
    /// <param name="level">The cluster's level, committed or not.</param>
    /// <returns>
    /// <see cref="MembershipStatus.Proposed"/> with the level raised; <see cref="MembershipStatus.Unchanged"/> when it is the newest already, for now;
    /// <see cref="MembershipStatus.NotCaughtUp"/> when a member is silent: it may come back with an older program; or why no change can be made now.
    /// </returns>
    public MembershipStatus RaiseFeatureLevel(TimeSpan now, out FeatureLevel level)
    {
        AdvanceTo(now);
        level = Membership.Level;
        MembershipStatus status = MayChangeMembership();
        if (status != MembershipStatus.Proposed) return status;
        Membership known = Membership.WithDirectories(KnownDirectory, Membership.History);
        foreach (ref readonly Member member in known.Members)
        {
            bool isHeard = member.Id == Id || (_progress.Find(member.Id) is { } peer && _now - peer.LastContact < _options.ElectionTimeoutMax);
            if (!isHeard) return MembershipStatus.NotCaughtUp;

            // A new leader gives its peers time to answer, and until then only the log says which program they ran.
            if (_progress.Find(member.Id) is { HeardAt: null }) status = MembershipStatus.NotReady;
        }

        if (status != MembershipStatus.Proposed) return status;
        FeatureLevel newest = Membership.LevelOf(known.Members);
        if (newest <= level) return MembershipStatus.Unchanged;
        if (level < FeatureLevel.Fourth && newest >= FeatureLevel.Fourth && LacksVoterDate) return MembershipStatus.NotReady;
        AppendMembership(known.With(newest));
        level = newest;
        return status;
    }

    /// <summary>Whether a peer's program, as last heard, cannot read what this node's log may hold.</summary>
    internal bool IsOutdated(NodeId peer) => SaidBy(peer).Incarnation.Level is var known && known < Membership.Level && known != FeatureLevel.None;

    /// <summary>Whether this program and a node's, as last heard, both name the caller of an order. Two nodes can agree on that without the log.</summary>
    internal bool KnowsCallers(NodeId node) => _options.KnownLevel >= FeatureLevel.Third && (node == Id || SaidBy(node).Incarnation.Level >= FeatureLevel.Third);

    /// <summary>Whether this program and a node's, as last heard, both know the causes of refusals.</summary>
    internal bool KnowsCauses(NodeId node) => _options.KnownLevel >= FeatureLevel.Fifth && (node == Id || SaidBy(node).Incarnation.Level >= FeatureLevel.Fifth);

    /// <summary>
    /// Leaders and candidates treat an outdated peer as one that is down: it would vote and confirm rounds, and never take an entry. So if a majority is put
    /// back before the raise is committed, its leader steps down, and the older programs elect one that removes the raise.
    /// </summary>
    private bool RefusesOutdated(NodeId peer)
    {
        if (!IsOutdated(peer)) return false;
        Effects.Events.Add(new OutdatedProgram(peer, SaidBy(peer).Incarnation.Level, Membership.Level));
        return true;
    }

    /// <summary>Whether this node cannot read an entry or a snapshot of a level. It takes nothing that follows either.</summary>
    private bool RefusesLevel(FeatureLevel level)
    {
        if (level <= _options.KnownLevel) return false;
        Effects.Events.Add(new OutdatedProgram(Id, _options.KnownLevel, level));
        return true;
    }
}
