using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using static DEngine.Simulation.Trials.RaftParts.RaftRule;

namespace DEngine.Simulation.Trials.RaftParts;

/// <summary>Members come and go. A <see cref="ProgressTracker"/> keeps one that has left until it has been told so, or is long silent.</summary>
internal sealed class DepartureTrial(Chooser draw, ProgressTracker tracker)
{
    private readonly Dictionary<NodeId, (PeerProgress Progress, Member Member, long? LeftAt)> _kept = [];
    private TimeSpan _now;

    public static void Run(DeterministicRandom random) =>
        new DepartureTrial(new Chooser(random), new ProgressTracker(new NodeId(1), new RaftOptions { ElectionTimeoutMax = Chooser.Unit })).Run();

    public void Run()
    {
        for (int index = 1; index <= 30; index++)
        {
            _now += draw.Units(0, 3);
            int move = draw.Below(6);
            if (move == 0) ChangeMembers(index);
            else if (move < 3) RemoveDeparted();
            else if (tracker.Find(draw.Node()) is { } peer) Use(peer, index);
            Same(tracker.Peers.Length, _kept.Count, "MEM: a leader has its members for peers, and those that may not know that they have left");
            bool isSending = false;
            foreach (PeerProgress peer in tracker.Peers)
            {
                Holds(_kept.ContainsKey(peer.Id) && _kept[peer.Id].Progress == peer, "MEM: a leader keeps what it knows of a peer");
                isSending |= peer.Transfer?.Confirmed > 0 && _now < peer.LastContact + Chooser.Unit;
            }

            Same(tracker.IsSendingSnapshot(_now), isSending, "LIM: the log may grow only for a snapshot that a live peer takes in");
        }
    }

    private void ChangeMembers(long index)
    {
        bool leads = draw.Chance(0.85);
        List<Member> members = [new Member(new NodeId(1), MembershipRole.Voter)];
        for (var node = new NodeId(2); node.Value <= Chooser.Nodes; node = new NodeId(node.Value + 1))
        {
            NodeIdentity directory = draw.OneOf(NodeIdentity.None, Chooser.DirectoryOf(node), Chooser.DirectoryOf(node));
            if (draw.Chance(0.6)) members.Add(new Member(node, MembershipRole.Voter, directory, Attributes: draw.OneOf(default, MemberAttributes.Witness)));
            else if (!leads) _kept.Remove(node);
            else if (_kept.TryGetValue(node, out var left)) _kept[node] = left with { LeftAt = left.LeftAt ?? index };
        }

        NodeId[] replaced = [.. tracker.Peers.ToArray().Where(peer => peer.IsReplaced).Select(peer => peer.Id)];
        tracker.Update(new Membership(members), index, index, round: index, leads, _now);
        foreach (Member member in members.Skip(1))
        {
            PeerProgress? peer = tracker.Find(member.Id);
            bool stays = _kept.TryGetValue(member.Id, out var before) && before.LeftAt is null;
            Holds(peer is not null && peer == before.Progress == stays, "MEM: a member that comes back is a new peer, and no other is");
            Holds(stays || peer!.FirstRound > index, "IDN: no round that has started is answered by a new member");
            Holds(member.Identity.IsNone || peer!.Identity == member.Identity, "IDN: a peer is the directory that the members name");
            bool isReplaced = stays && replaced.Contains(member.Id) && before.Member.Identity == member.Identity;
            Same(peer!.IsReplaced, isReplaced, "IDN: a peer stays replaced until the members name another directory");
            _kept[member.Id] = (peer, member, null);
        }
    }

    private void RemoveDeparted()
    {
        bool keepsWitnesses = draw.Chance(0.5);
        foreach (PeerProgress peer in tracker.Peers)
        {
            (_, Member member, long? leftAt) = _kept[peer.Id];
            bool isOwedNothing = peer.CommitSent >= leftAt || (leftAt is not null && _now >= peer.LastContact + (Chooser.Unit * 10));
            if (isOwedNothing && !(member.IsWitness && keepsWitnesses)) _kept.Remove(peer.Id);
        }

        tracker.RemoveDeparted(_now, keepsWitnesses);
    }

    private void Use(PeerProgress peer, long index)
    {
        if (draw.Chance(0.5)) peer.LastContact = _now;
        if (draw.Chance(0.5)) peer.CommitSent = index - draw.Between(0, Math.Min(index, 4));
        if (draw.Chance(0.3)) peer.BecomeReplaced(index + 1, index);
        if (draw.Chance(0.3)) peer.BeginTransfer(new SnapshotId(new LogPosition(1, index), 2, 1));
        peer.Transfer?.OnProgress(draw.Between(0, 1), _now);
    }
}
