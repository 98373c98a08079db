using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Text;

namespace DEngine.Mutants.Blind;

/// <summary>Puts a probe into each branch and beside each invariant of a copy, sweeps, and writes the page of what was never executed.</summary>
internal static class BranchProbes
{
    private const string Page = "tests/mutants/branches.md";

    /// <summary>A probe prints its name once. The class is its file's own, so nothing else has to be compiled again.</summary>
    private const string Probe = """

        file static class Probe
        {
            private static readonly bool[] IsHit = new bool[1000];

            public static void Hit(int number, string name)
            {
                if (IsHit[number]) return;
                IsHit[number] = true;
                System.Console.WriteLine(name);
            }
        }
        """;

    public static void Run(WorkingCopy copy, TrialOptions options)
    {
        SourceFile[] files = SourceFile.Load(copy.Source, "core", "storage");
        Mutant probed = Mutant.Unnamed("probes", [.. files.Select(WithProbes)]);
        Console.WriteLine($"Seeds 1-{options.Seeds} with probes ...");
        Outcome outcome = new Trial(copy, options, [probed]).Run(probed, options.Jobs);
        outcome.RequirePass("its seeds with probes");
        HashSet<string> printed = [.. outcome.Output.Split('\n')];
        (SourceFile File, StatementSyntax Branch, bool IsHit)[] branches =
            [.. files.SelectMany(file => BranchesOf(file).Select(branch => (file, branch, printed.Contains(NameOf(file, branch)))))];
        File.WriteAllLines(Path.Combine(copy.Source, Page),
        [
            "# What does the simulator never execute?",
            "",
            $"Written by `make mutants MUTANTS=\"--branches --seeds {options.Seeds}\"`. There is a probe in each body of an `if`, `else`, loop, `case` and `catch` of",
            "`core` and `storage`, and beside each invariant. FASTER and the real disk are left out. A `!` marks a branch that only throws.",
            "",
            $"**{branches.Count(probe => probe.IsHit)} of {branches.Length} were executed.** {branches.Count(probe => !probe.IsHit && Throws(probe.Branch))} of the others only throw.",
            "",
            "| file | executed | of | lines of the others |",
            "|---|---:|---:|---|",
            .. from probe in branches
               group probe by probe.File into file
               let missed = file.Where(probe => !probe.IsHit).Select(probe => $"{file.Key.LineOf(probe.Branch.SpanStart)}{(Throws(probe.Branch) ? "!" : "")}").ToList()
               where missed.Count > 0
               select $"| {file.Key.Path} | {file.Count() - missed.Count} | {file.Count()} | {string.Join(' ', missed)} |",
        ]);
        Console.WriteLine(string.Join('\n', outcome.Output.Split('\n').TakeLast(3).Append($"{Page} is written")));
    }

    /// <summary>The first statement of each.</summary>
    public static IEnumerable<StatementSyntax> BranchesOf(SourceFile file) => file.Root.DescendantNodes().OfType<StatementSyntax>().Where(statement =>
        IsBody(statement) || (statement.Parent is SwitchSectionSyntax section && section.Statements[0] == statement)
        || (statement is ExpressionStatementSyntax && statement.ToString().StartsWith("Invariant.Holds", StringComparison.Ordinal)));

    public static Edit WithProbes(SourceFile file) => file.With(BranchesOf(file)
        .SelectMany((branch, number) => Insertions(branch, $"Probe.Hit({number}, \"{NameOf(file, branch)}\"); "))
        .Append((At: file.Text.Length, Text: Probe)).OrderBy(insertion => insertion.At)
        .Select(insertion => new TextChange(new TextSpan(insertion.At, 0), insertion.Text)));

    private static (int At, string Text)[] Insertions(StatementSyntax branch, string call) =>
        IsBody(branch) ? [(branch.SpanStart, "{ " + call), (branch.Span.End, " }")] : [(branch.SpanStart, call)];

    private static bool IsBody(StatementSyntax statement) => statement.Parent
        is IfStatementSyntax or ElseClauseSyntax or ForStatementSyntax or CommonForEachStatementSyntax or WhileStatementSyntax or CatchClauseSyntax;

    private static bool Throws(StatementSyntax branch) => branch is BlockSyntax { Statements: [var first, ..] }
        ? Throws(first)
        : branch is ThrowStatementSyntax || branch.ToString().StartsWith("Invariant.Broken", StringComparison.Ordinal);

    private static string NameOf(SourceFile file, SyntaxNode branch) => $"probe {file.Path} {branch.SpanStart}";
}
