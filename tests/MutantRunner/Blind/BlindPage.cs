using System.Text.RegularExpressions;

namespace DEngine.Mutants.Blind;

/// <summary>tests/mutants/blind.md or blind-other.md: the score of the blind set, and the changes that nothing has found.</summary>
internal static partial class BlindPage
{
    public static void Write(string root, BlindResults all)
    {
        // What a seed or a test fails with is not equivalent, whatever the file says.
        Dictionary<string, string> reasons = Reasons.Load(root, "equivalent.txt");
        ILookup<bool, BlindResult> byEquivalence = all.Changes.OrderBy(change => change.Path, StringComparer.Ordinal).ThenBy(change => change.Line)
            .ToLookup(change => !change.Outcome.IsFound && reasons.ContainsKey(change.Id));
        BlindResult[] counted = [.. byEquivalence[false]];
        long[] seeds = [.. counted.Select(change => change.Outcome.Seed).Where(seed => seed > 0).Order()];
        File.WriteAllLines(Path.Combine(root, "tests/mutants", all.HasOtherKinds ? "blind-other.md" : "blind.md"),
        [
            all.HasOtherKinds ? "# Does the simulator find kinds of mistakes that it was not made for?" : "# Does the simulator find mistakes that no one has chosen?",
            "",
            $"Written by `make mutants MUTANTS=\"--blind {all.Changes.Length} --set {all.Set} --seeds {all.Seeds}{(all.HasOtherKinds ? " --other-kinds" : "")}\"`.",
            "A script changes `core`, `storage` and `runtime` by syntax alone:",
            all.HasOtherKinds
                ? "it takes a wrong name or constant, one side of a choice or of a limit, or leaves out an operand. No check was written with these kinds in view."
                : "it removes a guard, a term of a condition or a statement, moves a boundary by one, or exchanges two calls.",
            "FASTER and `storage/Disk` are left out. The tests are those of the three rooms and the scenarios, without interleavings, sockets and processes. After seed",
            $"{GroupSearch.ExactSeeds} the changes that alter most runs are tried eight at a time, so the later columns may be too low, and cannot be too high.",
            "",
            $"Of {all.Changes.Length} changes {byEquivalence[true].Count()} are [equivalent](#equivalent), and are not counted. Those that a seed finds need",
            $"{seeds.ElementAtOrDefault(seeds.Length / 2)} seeds in the median.",
            "",
            .. SeedTable.Write([.. counted.Select(change => (change.Path.Split('/')[0], change.Kind, change.Outcome))], all.Seeds),
            .. Section("Not found", "seeds", counted.Where(change => !change.Outcome.IsFound), Describe),
            .. Section("Found by a test only", "seeds", counted.Where(change => change.Outcome is { IsFound: true, Seed: 0 }), Describe),
            .. Section("Equivalent", "why, from equivalent.txt", byEquivalence[true], change => ScorePage.Cell(reasons[change.Id])),
        ]);
    }

    /// <summary>How near the seeds have come to it.</summary>
    public static string Describe(BlindResult change) => change switch
    {
        { Outcome.Seed: > 0 } => $"{change.Outcome.Checker} at seed {change.Outcome.Seed}",
        { Altered: > 0 } => $"at least {change.Altered} go otherwise",
        { Acted: > 0 } => $"{change.Acted} execute it, and go the same way",
        { Reached: > 0 } => "it never decides",
        _ => "never executed",
    };

    private static IEnumerable<string> Section(string title, string column, IEnumerable<BlindResult> changes, Func<BlindResult, string> cell) =>
    [
        "", $"## {title}", "", $"| change | where | of | to | {column} |", "|---|---|---|---|---|",
        .. changes.Select(change => $"| {change.Id} {change.Kind} | {change.Path}:{change.Line} | {Code(change.Old)} | {Code(change.New)} | {cell(change)} |"),
    ];

    /// <summary>Code in a cell of a table.</summary>
    public static string Code(string code)
    {
        string line = Blanks().Replace(code, " ");
        return $"`{ScorePage.Cell(line.Length <= 110 ? line : line[..110] + "…")}`";
    }

    [GeneratedRegex(@"\s+")]
    private static partial Regex Blanks();
}
