using DEngine.Simulation.Machines;
using Xunit.Abstractions;

namespace DEngine.Simulation.Tests.Machines;

/// <summary>An application's timeouts are reached, however long they are, and are also seen before they expire.</summary>
[Trait("Size", "Medium")]
public sealed class SkippedTimeTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData(2)]
    [InlineData(120)]
    [InlineData(3600)]
    public void A_timeout_is_observed_both_before_and_after_it_expires(int seconds)
    {
        var simulation = MachineSimulation.Of(() => new Cloakroom(TimeSpan.FromSeconds(seconds)), Cloakroom.Workload);
        simulation.KindOf = value => (value as Cloakroom.Reply)?.Outcome.ToString();
        simulation.Sweep(seeds: 4);
        output.WriteLine(simulation.Coverage.ToString());

        Assert.Contains("Collect: Expired", simulation.Coverage.Replies);
        Assert.Contains("Collect: Returned", simulation.Coverage.Replies);
    }

    [Fact]
    public void Time_never_goes_back_and_its_skips_can_be_turned_off_or_made_longer()
    {
        Assert.InRange(LatestTime(TimeSpan.Zero), TimeSpan.FromMilliseconds(1), TimeSpan.FromMinutes(2));
        Assert.InRange(LatestTime(TimeSpan.FromDays(1000)), TimeSpan.FromDays(365), TimeSpan.MaxValue);
        Assert.Throws<ArgumentOutOfRangeException>(() => LatestTime(TimeSpan.FromSeconds(-1)));
        Assert.Throws<ArgumentOutOfRangeException>(() => LatestTime(TimeSpan.MaxValue));
    }

    [Fact]
    public void A_failure_after_an_expiry_is_shrunk_to_a_scenario_that_shows_the_skip()
    {
        var simulation = MachineSimulation.Of(() => new Cloakroom(TimeSpan.FromMinutes(2)), _ => (Cloakroom.Command)new Cloakroom.Leave(), () => step =>
            Assert.All(step.State.Values, until => Assert.True(until > step.Context.Time, "an expired coat is still kept")));
        simulation.ShrinkEffort = 100;
        SimulationFailedException found = Assert.Throws<SimulationFailedException>(() => simulation.Sweep(seeds: 4));
        output.WriteLine(found.Message);

        Assert.Contains(" skipping ", found.Scenario, StringComparison.Ordinal);
        Assert.Contains("still kept", Assert.Throws<SimulationFailedException>(() => simulation.Replay(found.Scenario)).Run.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public void A_scenario_skips_exactly_the_time_that_it_specifies()
    {
        List<int> minutes = [];
        MachineSimulation.Of(() => new Cloakroom(TimeSpan.Zero), Cloakroom.Workload, () => step => minutes.Add((int)step.Context.Time.TotalMinutes)).Replay("""
            own-machine application
            elect n1
            c0 add count0 proposing json {"$type":"leave"} via n1
            until c0 ok
            c0 add count0 proposing json {"$type":"leave"} skipping 3600s via n1
            until c0 ok
            crash n1
            restart n1
            elect n2
            c0 add count0 proposing json {"$type":"leave"} via n2
            until c0 ok
            """);
        Assert.Equal([0, 60, 60], minutes);
    }

    private static TimeSpan LatestTime(TimeSpan skipMax)
    {
        TimeSpan latest = TimeSpan.Zero;
        var simulation = MachineSimulation.Of(() => new Cloakroom(TimeSpan.Zero), Cloakroom.Workload, () =>
        {
            TimeSpan before = TimeSpan.Zero;
            return step =>
            {
                Assert.InRange(step.Context.Time, before, TimeSpan.MaxValue);
                before = step.Context.Time;
                if (before > latest) latest = before;
            };
        });
        simulation.TimeSkipMax = skipMax;
        simulation.Sweep(seeds: 3);
        return latest;
    }
}
