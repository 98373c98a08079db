using DEngine.Simulation.Backups.Drills;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.Tests.Invariants;
using DEngine.Simulation.World.Disks;
using DEngine.Storage.Backups.Salvaging;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Backups;

public sealed class RecoveryDrillTests
{
    private readonly Stage _stage = new(
        $"{Puts(24, 400)}; snapshot n1; wait 200ms", "forming yes; pages 512; segment 4096; retained-entries 0", election: "until somebody leads");

    private RecoveryDrills Drills => _stage.World.Backups.Drills;

    [Fact]
    public void Every_tool_recovers_an_intact_directory_however_it_is_interrupted()
    {
        for (int seed = 0; seed < 30; seed++) _stage.World.Perform(new DrillStep(0, (OfflineTool)(seed % 3), DrillFault.Nothing, seed));
        Drills.CheckAll();
        Assert.Equal(Enumerable.Repeat((_stage.World.States.Last, ""), 30), Drills.Outcomes.Select(outcome => (outcome.Last, outcome.Warning)));
    }

    [Fact]
    public void A_salvage_must_list_the_truth_about_the_keys_of_a_corrupted_page()
    {
        for (int seed = 0; seed < 10; seed++) _stage.World.Perform(new DrillStep(0, OfflineTool.Salvage, DrillFault.Pages, seed));
        Drills.CheckAll();
        LostKeys lost = Drills.Outcomes.First(outcome => outcome.Lost.All.Any(pair => pair.Value == KeyLoss.Lost)).Lost;
        lost.Add(lost.All.First(pair => pair.Value == KeyLoss.Lost).Key, KeyLoss.MayBeOld);
        AssertViolation("BAK", "as MayBeOld, and has nothing", Drills.CheckAll);
    }

    [Fact]
    public void A_recovery_without_a_warning_contains_every_acknowledged_entry()
    {
        DirectoryImage older = _stage[1].Copy();
        _stage.Then("c0 put x 1; until c0 ok; wait 100ms");
        _stage[1].Put(older);
        AssertViolation("BAK", "without a warning", () => _stage.World.Perform(new DrillStep(0, OfflineTool.Recover, DrillFault.Nothing, 1)));
    }
}
