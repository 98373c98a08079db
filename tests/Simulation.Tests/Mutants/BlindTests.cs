using DEngine.Mutants;
using DEngine.Mutants.Blind;

namespace DEngine.Simulation.Tests.Mutants;

public sealed class BlindTests
{
    private static readonly SourceFile File = new("core/A.cs", "class A { void M() { Invariant.Holds(a < 1); if (a < b + 1 && c) return; F(); G(); } }");

    [Fact]
    public void Every_kind_of_change_is_made_and_none_of_an_assertion()
    {
        string[] expected =
        [
            "boundary a <= b + 1", "boundary b", "guard { }", "order G(); F();", "statement { }", "statement { }", "term a < b + 1", "term c",
        ];
        Assert.Equal(expected, BlindChange.Draw([File], set: 1).Select(change => $"{change.Kind} {change.New}").Order(StringComparer.Ordinal));
        Assert.NotEqual(BlindChange.Draw([File], set: 1), BlindChange.Draw([File], set: 2));
    }

    [Fact]
    public void A_probe_is_in_each_branch_and_beside_each_invariant() =>
        Assert.Matches(@"Probe.Hit\(0, [^)]*\); Invariant.*&& c\) \{ Probe.Hit\(1, [^)]*\); return; \} F", BranchProbes.WithProbes(File).New);

    [Fact]
    public void The_score_counts_by_the_seed_that_was_needed() => Assert.Contains(
        "| core | 2 | 0 (0 %) | 1 (50 %) | 1 (50 %) |",
        SeedTable.Write([("core", "guard", new Outcome(true, "CQ", 101, "", 0)), ("core", "term", new Outcome(false, "", 0, "", 0))], 2000));
}
