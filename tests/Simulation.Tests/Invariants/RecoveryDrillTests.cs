using DEngine.Protocol.Primitives;
using DEngine.Simulation.Backups.Drills;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Storage.Backups.Salvaging;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Invariants;

public sealed class RecoveryDrillTests
{
    private readonly Stage _stage = new("c0 put x 1; until c0 ok; wait 100ms");

    [Fact]
    public void A_tool_must_not_list_a_key_as_lost_if_nothing_is_corrupted()
    {
        DrillOutcome outcome = Drill(OfflineTool.Salvage).Run()!;
        outcome.Check();
        outcome.Lost.Add("x"u8, KeyLoss.Lost);
        AssertViolation("BAK", "although no page is corrupted", outcome.Check);
    }

    [Fact]
    public void A_directory_that_no_fault_has_harmed_must_be_saved()
    {
        foreach (string name in _stage[2].Disk.Shown().ToArray()) _stage[2].Disk.Delete(name);
        AssertViolation("BAK", "nothing is saved", () => Drill(OfflineTool.Save).Run());
    }

    [Fact]
    public void A_tool_that_only_reads_must_not_change_the_directory()
    {
        var directory = new DrillDirectory(_stage[2].Disk, new DeterministicRandom(1));
        AssertViolation("BAK", "changes the directory", () => directory.Unchanged("reading it", () =>
        {
            directory.Disk.Delete("hard-state");
            return 0;
        }));
    }

    private RecoveryDrill Drill(OfflineTool tool) => new(_stage.World, _stage.Plan, new DrillStep(1, tool, DrillFault.Nothing, Seed: 1));
}
