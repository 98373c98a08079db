using System.Reflection;
using DEngine.Mutants;
using DEngine.Mutants.Blind;
using DEngine.Mutants.Switching;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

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
        Assert.NotEqual(BlindChange.Draw([File], set: 1).Select(change => change.Id), BlindChange.Draw([File], set: 2).Select(change => change.Id));
    }

    [Fact]
    public void A_probe_is_in_each_branch_and_beside_each_invariant() => Assert.Matches(
        @"Switches.On\(0\); Invariant.*&& c\) \{ Switches.On\(1\); return; \} F", File.With(Probe.Of(File).SelectMany((probe, site) => probe.Wraps(site))));

    [Fact]
    public void A_change_behind_its_switch_does_what_the_changed_text_does()
    {
        var file = new SourceFile("core/B.cs", """
            using Switches = DEngine.Mutants.Switching.Switches;
            public static class B
            {
                public static string M(int a, int b)
                {
                    var text = new System.Text.StringBuilder();
                    if (a < b + 1 && text.Append('c').Length > 0 || a == 2) text.Append('t'); else text.Append('e');
                    text.Append(1);
                    text.Append(2);
                    text.Append(3);
                    return text.ToString();
                }
            }
            """);
        BlindChange[] changes = [.. BlindChange.Draw([file], set: 1)];
        ISite[] sites = [.. changes, .. Probe.Of(file)];
        MethodInfo switched = Compile(file.With(sites.SelectMany((site, number) => site.Wraps(number))));
        Assert.Equal(5, changes.DistinctBy(change => change.Kind).Count());
        Switches.Begin([], long.MaxValue);
        Assert.Equal(Outputs(Compile(file.Text)), Outputs(switched));
        foreach ((int site, BlindChange change) in changes.Index())
        {
            Switches.Begin([site], long.MaxValue);
            Assert.Equal(Outputs(Compile(file.Text[..change.Span.Start] + change.New + file.Text[change.Span.End..])), Outputs(switched));
        }

        static object?[] Outputs(MethodInfo method) =>
            [.. from a in Enumerable.Range(0, 4) from b in Enumerable.Range(0, 4) select method.Invoke(null, [a, b])];
    }

    [Fact]
    public void A_mutant_behind_its_switch_does_what_the_mutated_text_does()
    {
        var file = new SourceFile("core/B.cs", """
            using Switches = DEngine.Mutants.Switching.Switches;
            public static class B
            {
                static int _field = 1;
                static int Twice => _field * 2;
                static void Set(object to) => _field = to is int number ? number : 0;
                public static string M(int a, int b)
                {
                    Set(a);
                    return $"{Twice + b}";
                }
            }
            """);
        Mutant[] mutants = [Of("* 2", "* 3"), Of("* 2", "* 4"), Of("number : 0", "-number : 0"), Of("Twice + b", "Twice - b")];
        SwitchedMutant[] sites = [.. mutants.Select(mutant => SwitchedMutant.Of(mutant, [file])!)];
        MethodInfo switched = Compile(file.With(sites.SelectMany((site, number) => site.Wraps(number))));
        Switches.Begin([], long.MaxValue);
        Assert.Equal("13", switched.Invoke(null, [5, 3]));
        foreach ((int site, Mutant mutant) in mutants.Index())
        {
            Switches.Begin([site], long.MaxValue);
            Assert.Equal(Compile(mutant.Edits[0].ApplyTo(file.Text)).Invoke(null, [5, 3]), switched.Invoke(null, [5, 3]));
        }

        Assert.Equal([true, false, false], sites[1..].Select(sites[0].Excludes));
        Assert.Null(SwitchedMutant.Of(Of("_field = 1", "_field = 2"), [file]));

        Mutant Of(string old, string other) =>
            Mutant.Unnamed("M", [new Edit(file.Path, file.Text, file.Text.Replace(old, other, StringComparison.Ordinal))]);
    }

    [Fact]
    public void Groups_find_each_change_at_its_first_seed_in_fewer_runs_than_changes_alone()
    {
        // Change 7 fails from seed 20 on, change 40 alters each run and fails none, and changes 1 and 2 fail only together.
        BlindResult[] results = [.. Enumerable.Range(0, 64).Select(site => new BlindResult($"{site}", "guard", "core/A.cs", 1, "", ""))];
        int[] all = [.. Enumerable.Range(0, results.Length)];
        int runs = 0;
        var search = new GroupSearch(results);
        for (long seed = 1; seed <= 50; seed++) search.Try(new Job(seed), "", Run(new Job(seed)), Run);
        Assert.Equal(
            [("7", "CQ", 20L)], results.Where(result => result.Outcome.IsFound).Select(result => (result.Id, result.Outcome.Checker, result.Outcome.Seed)));
        Assert.Equal(50, results[40].Altered);
        Assert.InRange(runs, 50, 50 * results.Length / 3);

        JobResult Run(Job job)
        {
            runs++;
            bool fails = (job.On.Contains(7) && job.Seed >= 20) || (job.On.Contains(1) && job.On.Contains(2));
            return new JobResult(fails ? "CQ" : "", job.On.Contains(40) ? 2UL : 1UL) { Reached = all, Acted = all };
        }
    }

    [Fact]
    public void The_score_counts_by_the_seed_that_was_needed() => Assert.Contains(
        "| core | 4 | 0 (0 %) | 1 (25 %) | 1 (25 %) | 2 (50 %) |",
        SeedTable.Write(
            [
                ("core", "guard", new Outcome(true, "CQ", 101, "", 0)), ("core", "guard", new Outcome(true, Outcome.FailedTest, 0, "", 0)),
                ("core", "term", new Outcome(false, "", 0, "", 0)), ("core", "term", new Outcome(false, "", 0, "", 0)),
            ],
            2000));

    private static MethodInfo Compile(string text)
    {
        string[] references = [typeof(object).Assembly.Location, Assembly.Load("System.Runtime").Location, typeof(Switches).Assembly.Location];
        var compilation = CSharpCompilation.Create(
            "B", [CSharpSyntaxTree.ParseText(text)], references.Select(path => MetadataReference.CreateFromFile(path)),
            new(OutputKind.DynamicallyLinkedLibrary));
        using var image = new MemoryStream();
        Assert.DoesNotContain(compilation.Emit(image).Diagnostics, found => found.Severity == DiagnosticSeverity.Error);
        return Assembly.Load(image.ToArray()).GetType("B")!.GetMethod("M")!;
    }
}
