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

    /// <summary>
    /// This node has granted a pre-vote. On slow links or busy machines the turns overlap, and two nodes that grant each other's would split the votes. So only
    /// one of them goes on: the one with the longer log, or else with the lower id.
    /// </summary>
    private void GiveWayIfSuspecting(NodeId candidate, LogPosition last)
    {
        bool goesFirst = Role == Role.PreCandidate && last == Log.Last && Id.Value < candidate.Value;
        if (!_election.IsSuspecting || goesFirst) return;
        _election.GiveWay();
        ResetElectionTimer();
    }
}
