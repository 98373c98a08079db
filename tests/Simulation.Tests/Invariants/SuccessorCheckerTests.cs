using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Simulation.Invariants.Behavior;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Invariants;

public sealed class SuccessorCheckerTests
{
    [Fact]
    public void A_successor_with_a_full_disk_is_a_violation_only_if_another_voter_is_healthy_and_no_operator_has_named_it()
    {
        var stage = new Stage("wait 500ms", settings: "forming yes", election: "until n1 leads and all level 0.9");
        (RaftNode raft, TimeSpan now) = (stage.Raft(1), stage[1].Now);
        var peers = new PeerViews(raft);
        peers.Refresh(now);
        var checker = new SuccessorChecker(stage.Node(1), stage.Options, peers, isConnected: _ => true);
        checker.OnFrame(stage.From(2, new MemoryNotice(raft.Term, 1 << 30, 1 << 20, false, false, false).WithFullDisk(FeatureLevel.Newest)), now);
        var before = RoleState.Of(raft);
        Assert.True(raft.TransferLeadership(N2, now));
        checker.OnStep(before, now);

        peers.OnFrame(stage.From(3, new AppendAccepted(raft.Term, raft.Log.Last, raft.Round)), now);
        AssertViolation("NEXT", "which has reported a full disk, although n3 is healthy", () => checker.OnStep(before, now));
        checker.OnNamed(N2, now);
        checker.OnStep(before, now);
    }
}
