using DEngine.Simulation.Invariants;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Invariants;

/// <summary>Tests the <see cref="FloodChecker"/>, which fails a run whose log grows by entries that nothing has requested.</summary>
public sealed class FloodCheckerTests
{
    [Fact]
    public void Unrequested_entries_fail_a_run_but_the_same_number_of_requested_entries_does_not()
    {
        var stage = new Stage("propose n1 x600; wait 500ms");
        Assert.InRange(stage.Raft(1).CommitIndex, 600, long.MaxValue);

        // Propose tells the checker to expect 600 more entries. Subtracting them again makes those entries look unrequested.
        stage[1].Propose(600);
        stage.World.Floods.Expect(-600);
        AssertViolation("SPIN", "no operation, timer or heartbeat explains", () => stage.World.RunUntil(stage.World.Queue.Now + Ms(500)));
    }
}
