using System.Globalization;
using DEngine.Core.Raft;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Scenarios;
using Xunit.Abstractions;

namespace DEngine.Simulation.Tests.Scenarios;

/// <summary>
/// Runs lease-drift.scenario with other clocks (SCENARIOS 10). Take a timeout T, a lease L and a drift d, where the leader's clock is slow and
/// the others are fast. The lease ends in time if L / (1 - d) &lt;= T / (1 + d). With T = 100 ms, d may reach 5.3% for L = 90 ms, and 25% for 60 ms.
/// </summary>
public sealed class LeaseDriftTests(ITestOutputHelper output)
{
    private const string Name = "lease-drift.scenario";

    [Fact]
    public void A_lease_holds_up_to_the_drift_that_it_allows_for_and_not_much_beyond()
    {
        var broken = new List<int>();
        for (int percent = 0; percent <= 20; percent++)
        {
            ScenarioResult result = RunWith(percent / 100.0, "90ms");
            if (!result.IsAsExpected) Assert.Equal("LEASE", result.Run.Tag);
            if (!result.IsAsExpected) broken.Add(percent);
        }

        output.WriteLine($"a lease of 90 ms of 100 breaks from {broken[0]}% on; 5% are allowed for");
        Assert.Equal(Enumerable.Range(6, 15), broken);
        Assert.InRange(RaftOptions.ClockDriftMax, 0.05, 0.06);
    }

    [Fact]
    public void A_shorter_lease_holds_for_worse_clocks()
    {
        for (int percent = 0; percent <= 20; percent++) Assert.True(RunWith(percent / 100.0, "60ms").IsAsExpected, $"{percent}%");
    }

    [Fact]
    public void A_lease_without_a_margin_is_rejected()
    {
        string text = ScenarioFiles.Read(Name).Replace("lease 90ms", "lease 100ms", StringComparison.Ordinal);
        FormatException rejected = Assert.Throws<FormatException>(() => ScenarioRunner.Run(Name, text));
        Assert.Contains("'lease' is 100ms, and must be below", rejected.Message, StringComparison.Ordinal);
    }

    private static ScenarioResult RunWith(double drift, string lease)
    {
        string text = ScenarioFiles.Read(Name)
            .Replace("rate 0.96", string.Create(CultureInfo.InvariantCulture, $"rate {1 - drift}"), StringComparison.Ordinal)
            .Replace("rate 1.04", string.Create(CultureInfo.InvariantCulture, $"rate {1 + drift}"), StringComparison.Ordinal)
            .Replace("lease 90ms", $"lease {lease}", StringComparison.Ordinal);
        if (drift == 0) text = text.Replace("\nclock ", "\nmaybe clock ", StringComparison.Ordinal);
        ScenarioResult result = ScenarioRunner.Run(Name, text);
        Assert.NotEqual(RunVerdict.Stuck, result.Run.Verdict);
        return result;
    }
}
