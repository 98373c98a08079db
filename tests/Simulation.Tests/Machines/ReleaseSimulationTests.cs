using DEngine.Simulation.Machines;
using DEngine.Tests.Releases;

namespace DEngine.Simulation.Tests.Machines;

[Trait("Size", "Medium")]
public sealed class ReleaseSimulationTests
{
    [Fact]
    public void The_release_from_the_manual_is_safe_under_faults_and_its_version_takes_effect()
    {
        int versionSeen = 0;
        MachineSimulation.Of(() => new Till(), Generate, () => step => versionSeen = Math.Max(versionSeen, step.Context.Version), mayThrow: true)
            .UpdatedFrom(() => new FirstTill()).Sweep(seeds: 4);
        Assert.Equal(2, versionSeen);
    }

    [Fact]
    public void A_fix_that_drops_the_old_behavior_is_detected()
    {
        MachineSimulation release = MachineSimulation.Of(() => new Till(keepsOldBehavior: false), Generate, mayThrow: true).UpdatedFrom(() => new FirstTill());
        release.ShrinkEffort = 0;
        Assert.Contains("OWN", Assert.Throws<SimulationFailedException>(() => release.Sweep(seeds: 4)).Message, StringComparison.Ordinal);
    }

    private static Command Generate(Dice dice) => dice.Next(8) == 0 ? new SetLimit(dice.Next(100)) : new Refund(dice.Next(100), dice.Pick(null, "damaged"));
}
