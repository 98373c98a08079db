using DEngine.Core.Nodes;
using DEngine.Core.StateMachine;
using DEngine.Core.Tests.AdminRequests;
using DEngine.Protocol.Log;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Core.Tests.Nodes;

/// <summary>Covers which digest reports count, and which nodes are notified and asked (S2).</summary>
public sealed class DigestMessagesTests
{
    private readonly AddressedCluster _cluster = new(3);

    [Fact]
    public void Reports_of_an_earlier_term_neither_confirm_a_leader_nor_cause_a_mismatch_nor_stop_it()
    {
        Assert.Equal(AdminStatus.Done, _cluster.SubmitAdminRequest(at: 2, AdminRequest.Transfer(new NodeId(2))).Answer.Status);
        _cluster.Run(seconds: 2);
        Node leader = _cluster[2].Node;
        leader.SubmitCommand(1, EntryKind.RegisterSession, default, _cluster.Now);
        _cluster.Run(seconds: 0.01);
        long confirmed = leader.ConfirmedDigestIndex;
        Assert.True(confirmed < leader.AppliedIndex);

        var wrong = new DigestReport(leader.Raft.Term - 1, leader.AppliedIndex, leader.Digest ^ 1);
        _cluster.Deliver(1, 2, wrong);
        _cluster.Deliver(3, 2, wrong);
        _cluster.Deliver(3, 2, wrong with { Digest = leader.Digest });
        Assert.Equal((confirmed, 0L), (leader.ConfirmedDigestIndex, leader.DoubtIndex));

        _cluster.Deliver(1, 2, wrong with { Term = leader.Raft.Term });
        Assert.Throws<StateDivergedException>(() => _cluster.Deliver(3, 2, wrong with { Term = leader.Raft.Term }));
    }

    [Fact]
    public void A_peer_that_differs_from_a_majority_is_notified_immediately_and_not_after_every_report()
    {
        Node leader = _cluster[1].Node;
        _cluster[3].IsCutOff = true;
        leader.SubmitCommand(1, EntryKind.RegisterSession, default, _cluster.Now);
        _cluster.Run(seconds: 2);
        Assert.Equal(leader.AppliedIndex, leader.ConfirmedDigestIndex);
        _cluster[1].Sent.Clear();
        for (int i = 0; i < 2; i++)
        {
            _cluster.Deliver(3, 1, new DigestReport(leader.Raft.Term, leader.AppliedIndex, leader.Digest ^ 1));
            Assert.Equal((new NodeId(3), MessageKind.DigestNotice), Assert.Single(_cluster[1].Sent));
        }
    }

    [Fact]
    public void A_follower_that_is_reported_to_differ_asks_the_other_voters_and_neither_the_leader_nor_a_learner()
    {
        _cluster.StartLearner(4);
        _cluster.Run(seconds: 5);
        Node follower = _cluster[2].Node;
        Assert.True(follower.Raft.Membership.IsMember(new NodeId(4)));
        _cluster[2].Sent.Clear();
        _cluster.Deliver(1, 2, new DigestNotice(follower.Raft.Term, follower.AppliedIndex, follower.Digest ^ 1, ByMajority: true));
        Assert.Equal([(new NodeId(3), MessageKind.DigestNotice), (new NodeId(1), MessageKind.DigestReport)], _cluster[2].Sent);
    }
}
