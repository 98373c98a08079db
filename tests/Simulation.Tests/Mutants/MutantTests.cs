using DEngine.Mutants;

namespace DEngine.Simulation.Tests.Mutants;

/// <summary>
/// Tests the mutant runner. A mutant is a patch that plants a bug, which the simulator or a named test must detect. <c>make mutants</c> checks
/// whether the mutants themselves still apply and are detected.
/// </summary>
public sealed class MutantTests
{
    private const string Header = "bug: b\nnotices: n\nseen: s\n";

    [Theory]
    [InlineData("@@ Gone.cs\n-old", "there is no Gone.cs")]
    [InlineData("@@ A.cs\n-gone", "A.cs does not have the lines")]
    [InlineData("test: tests/Gone.Tests A_sentence\n@@ A.cs\n-old", "there is no tests/Gone.Tests")]
    public void A_mutant_that_no_longer_applies_is_reported_and_does_not_end_the_run(string text, string reason)
    {
        DirectoryInfo root = Directory.CreateTempSubdirectory("dengine-stale-");
        try
        {
            File.WriteAllText(Path.Combine(root.FullName, "A.cs"), "old\n");
            Mutant[] mutants = [MutantText.Parse("X1-a.mutant", Header + text), MutantText.Parse("X2-b.mutant", Header + text)];
            Outcome[] outcomes = new BankRun(root.FullName, mutants, new RunOptions(1, 1, TimeSpan.FromMinutes(1))).Run(copyDirectory: null);
            Assert.Equal([true, true], outcomes.Select(outcome => outcome.IsStale && outcome.Reason.StartsWith(reason, StringComparison.Ordinal)));
        }
        finally
        {
            root.Delete(recursive: true);
        }
    }

    [Fact]
    public void An_edit_whose_lines_do_not_occur_exactly_once_is_an_error()
    {
        var edit = new Edit("a.cs", "  one\n", "  two\n");
        Assert.Equal("  two\nrest\n", edit.ApplyTo("  one\nrest\n"));
        Assert.Equal("if\n  two\n", edit.ApplyTo("if\n  one\n"));
        Assert.Throws<MutantException>(() => edit.ApplyTo("none\n"));
        Assert.Throws<MutantException>(() => edit.ApplyTo("  one\n  one\n"));
        Assert.Throws<MutantException>(() => edit.ApplyTo("    one\n"));
    }

    [Fact]
    public void A_hunk_keeps_removes_and_adds_lines()
    {
        Mutant mutant = MutantText.Parse("X1b-some-name.mutant",
            "bug: it is\n  wrong\nnotices: LIN\nseen: nowhere\n\n@@ core/A.cs\n keep\n-old\n+new\n@@ core/B.cs\n-gone\n");
        Assert.Equal(("X1b", "some name", "it is wrong"), (mutant.Id, mutant.Name, mutant.Bug));
        Assert.Equal([new Edit("core/A.cs", "keep\nold\n", "keep\nnew\n"), new Edit("core/B.cs", "gone\n", "")], mutant.Edits);
        Assert.Throws<MutantException>(() => MutantText.Parse("X1-a.mutant", "bug: b\nnotices: n\nseen: s\n@@ core/A.cs\n keep\n"));
        Assert.Throws<MutantException>(() => MutantText.Parse("X1-a.mutant", "bug: b\nseen: s\n@@ core/A.cs\n-old\n"));
    }

    [Theory]
    [InlineData(1, "seed 17: VIOLATION, 1 s, trace hash 0\n  VIOLATION at 9.744858 s: ES term 15 has two leaders\n40 seeds, 1 failed", true, "ES", 17)]
    [InlineData(1, "seed 3: STUCK, 1 s, trace hash 0\n  STUCK at 5.0 s: LIVE no progress within 3.1 s", true, "LIVE", 3)]
    [InlineData(1, "seed 4: VIOLATION, trace hash 0\n  VIOLATION at 1.0 s: INV n2: committed entries are never removed (L3): 4, 5", true, "INV L3", 4)]
    [InlineData(0, "2000 seeds, 0 failed", false, "", 0)]
    [InlineData(null, "100 of 2000 seeds, 0 failed, 60 s", false, "TIME", 0)]
    [InlineData(134, "Unhandled exception. System.IndexOutOfRangeException", true, "CRASH", 1)]
    public void The_outcome_is_parsed_from_the_output_of_a_sweep(int? exitCode, string output, bool isFound, string checker, long seed)
    {
        Outcome outcome = SweepOutput.Read(exitCode, output);
        Assert.Equal((isFound, checker, seed), (outcome.IsFound, outcome.Checker, outcome.Seed));
    }

    [Fact]
    public void A_mutant_of_code_that_the_simulator_does_not_run_names_a_test()
    {
        Mutant mutant =
            MutantText.Parse("X1-a.mutant", "bug: b\nnotices: n\nseen: s\ntest: tests/Hosting.Tests A_sentence\n@@ transport/Node/A.cs\n-old\n");
        Assert.Equal(new MutantTest("tests/Hosting.Tests", "A_sentence"), mutant.Test);
        Assert.Throws<MutantException>(() => MutantText.Parse("X1-a.mutant", "bug: b\nnotices: n\nseen: s\ntest: all\n@@ transport/Node/A.cs\n-old\n"));
    }

    [Theory]
    [InlineData(1, "    DEngine.A_sentence [FAIL]\nFailed!  - Failed:     1, Passed:     0, Skipped:     0", true, "DEngine.A_sentence")]
    [InlineData(0, "Passed!  - Failed:     0, Passed:     1, Skipped:     0", false, "the test passed")]
    [InlineData(1, "The active test run was aborted. Reason: Test host process crashed", true, "the process of the tests ended")]
    [InlineData(null, "", true, "the test was stopped at its limit of time")]
    public void The_outcome_is_parsed_from_the_output_of_a_test(int? exitCode, string output, bool isFound, string reason)
    {
        Outcome outcome = TestOutput.Read(exitCode, output);
        Assert.Equal((isFound, reason), (outcome.IsFound, outcome.Reason));
    }

    [Fact]
    public void A_mutant_whose_test_is_gone_no_longer_applies() => Assert.True(TestOutput.Read(0, "No test matches the given testcase filter `none`").IsStale);
}
