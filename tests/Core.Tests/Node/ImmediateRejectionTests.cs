using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Tests.AdminRequests;
using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;

namespace DEngine.Core.Tests.Nodes;

/// <summary>If waiting would not help, a write is rejected immediately with a definite outcome, so that another node can be tried.</summary>
public sealed class ImmediateRejectionTests
{
    private readonly AddressedCluster _cluster = new(3);

    [Fact]
    public void A_witness_rejects_an_operation_immediately()
    {
        AddressedCluster.Host witness = _cluster.StartLearner(4, MemberAttributes.Witness);
        _cluster.Run(seconds: 5);
        Assert.False(witness.Raft.IsOutside);
        AssertRejectsOperation(witness);
    }

    [Fact]
    public void A_node_with_an_unresolved_digest_mismatch_rejects_an_operation_immediately()
    {
        _cluster[1].Node.SubmitCommand(1, EntryKind.RegisterSession, default, _cluster.Now);
        _cluster.Run(seconds: 0.02);
        Node follower = _cluster[2].Node;
        _cluster.Deliver(1, 2, new DigestNotice(follower.Raft.Term, follower.AppliedIndex, follower.Digest ^ 1, ByMajority: false));
        Assert.True(follower.DoubtIndex > 0);
        AssertRejectsOperation(_cluster[2]);
    }

    [Theory]
    [InlineData(1u)]
    [InlineData(2u)]
    public void A_leader_without_links_to_a_quorum_and_a_follower_without_one_to_the_leader_reject_a_command_immediately(uint id)
    {
        AddressedCluster.Host host = _cluster[id];
        host.IsCutOff = true;
        host.Node.SubmitCommand(1, EntryKind.RegisterSession, default, _cluster.Now);
        Assert.Equal([CommandStatus.NoLeader], host.Commands);
    }

    private void AssertRejectsOperation(AddressedCluster.Host host)
    {
        host.Node.SubmitOperation(1, CommandBuffer.Copy([1]), _cluster.Now + TimeSpan.FromSeconds(10), _cluster.Now);
        Assert.Equal([OperationOutcome.NoLeader], host.Operations);
    }
}
