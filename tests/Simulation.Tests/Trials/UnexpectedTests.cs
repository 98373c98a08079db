using DEngine.Simulation.Invariants;
using DEngine.Simulation.Trials;

namespace DEngine.Simulation.Tests.Trials;

public sealed class UnexpectedTests
{
    [Fact]
    public void A_part_that_does_not_come_to_rest_fails_its_trial()
    {
        Unexpected.IfEndless(100);
        Assert.StartsWith("SPIN", Assert.Throws<ViolationException>(() => Unexpected.IfEndless(1_000_000)).Message, StringComparison.Ordinal);
    }
}
