using DEngine.Simulation.Machines;
using DEngine.Tests.Shared;
using Xunit.Abstractions;
using static DEngine.Simulation.Tests.Machines.Shop;

namespace DEngine.Simulation.Tests.Machines;

/// <summary>With default settings, 20 seeds find the mistakes that services typically have, and a correct service passes.</summary>
[Trait("Size", "Medium")]
public sealed class PlantedBugTests(ITestOutputHelper output)
{
    private const int Seeds = 20;

    private static readonly int PassingSeeds = TestSize.Of(quick: 6, full: Seeds);

    [Fact]
    public void The_correct_service_passes_and_the_coverage_lists_its_calls_and_queries()
    {
        MachineSimulation simulation = Of(Flaw.None);
        simulation.Sweep(PassingSeeds);
        output.WriteLine(simulation.Coverage.ToString());

        Assert.Equal(["Charge: Answered", "Charge: Failed", "Charge: Unknown"], simulation.Coverage.Calls.Keys);
        Assert.Equal(["IsHeld"], simulation.Coverage.Queries.Keys);
        Assert.Equal(["Hold", "Pay"], simulation.Coverage.Commands.Keys);
    }

    [Fact]
    public void The_correct_release_passes() => Of(Flaw.None, version: 2).UpdatedFrom(() => new Shop()).Sweep(PassingSeeds);

    [Fact]
    public void A_mistake_at_the_exact_millisecond_of_a_deadline_is_found_and_replayed()
    {
        string scenario = Find(Of(Flaw.RefusesAtDeadline), "a payment is judged wrongly").Scenario;

        Assert.Contains(" aiming at", scenario, StringComparison.Ordinal);
        Assert.Contains(
            "judged wrongly", Assert.Throws<SimulationFailedException>(() => Of(Flaw.RefusesAtDeadline).Replay(scenario)).Run.Reason, StringComparison.Ordinal);
        Of(Flaw.None).Replay(scenario);
    }

    [Fact]
    public void A_wrong_upgrade_of_work_in_progress_is_found() =>
        Find(Of(Flaw.RaiseForgetsTimers, version: 2).UpdatedFrom(() => new Shop()), "a hold outlives its timer");

    /// <summary>
    /// Each flaw chooses a wrong idempotency key for the charge. Most charge an order twice. After a restore, a key that comes from a counter or a
    /// log index may also be the key of another order.
    /// </summary>
    [Theory]
    [InlineData(nameof(Flaw.KeyFromGuid))]
    [InlineData(nameof(Flaw.KeyFromCounter))]
    [InlineData(nameof(Flaw.KeyFromIndex))]
    [InlineData(nameof(Flaw.NewKeyAfterUnknown))]
    public void A_double_charge_is_found(string flaw) => Find(Of(Enum.Parse<Flaw>(flaw)), "an order is not charged once");

    [Fact]
    public void A_mistake_in_a_query_is_found() => Find(Of(Flaw.QueryIgnoresTime), "a query is answered wrongly");

    [Theory]
    [InlineData("before", -1)]
    [InlineData("at", 0)]
    [InlineData("after", 1)]
    public void A_command_is_timed_relative_to_the_deadline_that_it_concerns(string aim, int offsetMs)
    {
        TimeSpan? offset = null;
        MachineSimulation.OfService(() => new Shop(), Shop.Workload, () => step => offset = step.Command is Pay
            ? step.Context.Time - step.State[8].Until
            : offset)
            .Answer<Charge, Receipt>(Bank).Replay($$"""
            own-machine application
            until somebody leads
            wait 1s
            c0 add count0 proposing Hold:{"Id":7}
            until c0 ok
            c0 add count0 proposing Hold:{"Id":8} skipping 60s
            until c0 ok
            c0 add count0 proposing Pay:{"Id":8} aiming {{aim}}
            until c0 ok
            """);
        Assert.Equal(TimeSpan.FromMilliseconds(offsetMs), offset);
    }

    [Fact]
    public void A_call_without_an_Answer_function_fails_with_an_explanation()
    {
        var simulation = MachineSimulation.OfService(() => new Shop(), Shop.Workload);
        Assert.Contains("Answer<Charge, Receipt>(",
            Assert.Throws<InvalidOperationException>(() => simulation.Sweep(seeds: 1)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void An_unexpected_exception_from_an_Answer_function_is_the_inner_exception()
    {
        // The ExternalSystem treats only a CallFailedException as an outcome.
        MachineSimulation simulation = Of(Flaw.None).Answer<Charge, Receipt>((_, _) => throw new FormatException("no card"));
        Assert.IsType<FormatException>(Find(simulation, "the Answer function for Charge threw").InnerException);
    }

    private static MachineSimulation Of(Flaw flaw, int version = 1) =>
        MachineSimulation.OfService(() => new Shop(flaw, version), Shop.Workload, CreateModel).Answer<Charge, Receipt>(Bank);

    private SimulationFailedException Find(MachineSimulation simulation, string reason)
    {
        // Shrinking does not affect whether the bug is found, and would take most of the time.
        simulation.ShrinkEffort = 0;
        SimulationFailedException found = Assert.Throws<SimulationFailedException>(() => simulation.Sweep(Seeds));
        output.WriteLine($"seed {found.Run.Seed}: {found.Run.Reason}");
        Assert.Contains(reason, found.Run.Reason, StringComparison.Ordinal);
        return found;
    }
}
