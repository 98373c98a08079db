using DEngine.Protocol.Primitives;

namespace DEngine.Core.Raft;

public sealed partial class RaftNode
{
    /// <summary>
    /// A connection from a peer has ended. If that peer is the leader, this node asks for pre-votes soon after its promise to that leader ends (R3), and not
    /// at a random time. Safety does not rest on the suspicion: it moves only the timer, and the leader's next message moves that back.
    /// </summary>
    /// <remarks>
    /// All followers of a killed leader suspect it at once, so they take turns in the order of their ids. With heartbeats every 30 ms, two followers ask 2 and
    /// 12 ms after the promise, and then every 20 ms. The first 2 ms are for a voter that heard the leader a little later.
    /// </remarks>
    internal void Suspect(NodeId peer, TimeSpan now)
    {
        AdvanceTo(now);
        if (Role != Role.Follower || Leader.IsNone || Leader != peer || !MayCampaign) return;
        (int before, int candidates) = (0, 1);
        foreach (NodeId voter in Membership.Voters)
        {
            if (voter == peer || voter == Id || Membership.IsWitness(voter)) continue;
            candidates++;
            if (voter.Value < Id.Value) before++;
        }

        TimeSpan turn = _options.HeartbeatInterval / 3;
        _election.Suspect(now, (turn / 5) + (turn * before), turn * candidates);
    }
}
