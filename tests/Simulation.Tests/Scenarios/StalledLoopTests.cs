using DEngine.Core.Snapshots;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.Tests.Invariants;
using DEngine.Simulation.World;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Scenarios;

public sealed class StalledLoopTests
{
    /// <summary>The leader loses 150 ms in the pass that captures its state, and its disk then needs 80 ms. A disk counts as hung after 200 ms.</summary>
    [Fact]
    public void A_leader_does_not_blame_its_disk_for_a_slow_capture_of_the_state_that_it_sends_to_a_follower()
    {
        const string Compact = "propose n1 x40; wait 1s; snapshot n1; wait 100ms";
        var stage = new Stage(
            $"wait 50ms; crash n3; c0 put x 1 length 2000; until c0 ok; {Compact}; {Compact}; restart n3", "pages 128, retained-entries 0");
        SimulatedWorld world = stage.World;
        bool HasCaptured() => stage.Raft(1).Effects.Snapshots.Exists(request => request is SnapshotRequest.ForStore { Job: StateOffer });
        Assert.True(world.RunUntil(world.Queue.Now + Ms(2000), HasCaptured));

        world.Perform(new ClockJumpStep(0, Ms(150)));
        world.Perform(new DiskHangStep(0, Ms(80), DiskPart.Snapshots));
        world.RunUntil(world.Queue.Now + Ms(1000));

        Assert.Equal((true, 1L), (stage[1].IsLeader, stage.Raft(1).Term));
        Assert.Equal(stage.Node(1).AppliedIndex, stage.Node(3).AppliedIndex);
    }
}
