using System.Collections.Concurrent;
using System.Text.RegularExpressions;

namespace DEngine.Mutants.Blind;

/// <summary>Tries changes that no one has chosen, and writes the page of their score.</summary>
internal static partial class BlindSet
{
    private const string Page = "tests/mutants/blind.md";

    /// <param name="copy">Of the tree.</param>
    /// <param name="options">What one change may cost.</param>
    /// <param name="set">Each number gives other changes.</param>
    /// <param name="count">Changes that are drawn; those that do not compile are not counted in the score.</param>
    public static void Run(WorkingCopy copy, TrialOptions options, int set, int count)
    {
        BlindChange[] changes = [.. BlindChange.Draw(SourceFile.Load(copy.Source, "core", "storage"), set).Take(count)];
        var trial = new Trial(copy, options, [changes[0].ToMutant()]);
        trial.SweepUnchanged(1, options.Seeds, options.Jobs).RequirePass("a seed");
        var results = new ConcurrentQueue<(BlindChange Change, Outcome Outcome)>();
        var next = Partitioner.Create(changes, EnumerablePartitionerOptions.NoBuffering);
        Parallel.ForEach(next, new ParallelOptions { MaxDegreeOfParallelism = options.Jobs }, change =>
        {
            Outcome outcome = trial.Run(change.ToMutant(), jobs: 1);
            results.Enqueue((change, outcome));
            Console.WriteLine($"[{results.Count}/{changes.Length}] {(outcome.IsFound ? "found" : "NOT FOUND")} {outcome.Checker} {outcome.Seed} {Row(change)}");
        });

        (BlindChange Change, Outcome Outcome)[] tried = [.. results.Where(result => result.Outcome.Checker != Outcome.NotTried)];
        File.WriteAllLines(Path.Combine(copy.Source, Page),
        [
            "# Does the simulator find mistakes that no one has chosen?",
            "",
            $"Written by `make mutants MUTANTS=\"--blind {count} --set {set} --seeds {options.Seeds}\"`. A script changes `core` and `storage` by syntax alone: it removes",
            "a guard, a term of a condition or a statement, moves a boundary by one, or exchanges two calls. FASTER and the real disk are left out.",
            $"{tried.Length} of the changes compile. The score is of the sweep alone, and counts as missed also those that change no behaviour.",
            "",
            .. SeedTable.Write([.. tried.Select(result => (result.Change.File.Room, result.Change.Kind, result.Outcome))], options.Seeds),
            "",
            "## Not found",
            "",
            "| change | where | of | to |",
            "|---|---|---|---|",
            .. tried.Where(result => !result.Outcome.IsFound).Select(result => result.Change)
                .OrderBy(change => change.File.Path, StringComparer.Ordinal).ThenBy(change => change.Span.Start).Select(Row),
        ]);
        Console.WriteLine($"{Page} is written: {tried.Count(result => result.Outcome.IsFound)} of {tried.Length} found");
    }

    private static string Row(BlindChange change) =>
        $"| {change.Id} {change.Kind} | {change.File.Path}:{change.File.LineOf(change.Span.Start)} | {Cell(change.Old)} | {Cell(change.New)} |";

    private static string Cell(string code)
    {
        string line = Blanks().Replace(code, " ");
        return $"`{ScorePage.Cell(line.Length <= 110 ? line : line[..110] + "…")}`";
    }

    [GeneratedRegex(@"\s+")]
    private static partial Regex Blanks();
}
