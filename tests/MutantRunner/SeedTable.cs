namespace DEngine.Mutants;

/// <summary>How many mutants a sweep has found within 100, 300 and all its seeds, and how many with the tests, by room and by kind.</summary>
internal static class SeedTable
{
    public static readonly int[] Marks = [100, 300, 2000];

    public static IEnumerable<string> Write(IReadOnlyList<(string Room, string Kind, Outcome Outcome)> results, int seeds)
    {
        int[] marks = [.. Marks.Where(mark => mark < seeds), seeds];
        yield return $"| | mutants |{string.Concat(marks.Select(mark => $" found in {mark} seeds |"))} by a seed or a test |";
        yield return $"|---|---:|{string.Concat(marks.Select(_ => "---:|"))}---:|";
        foreach (IGrouping<string, Outcome> group in By(_ => "**all**").Concat(By(result => result.Room)).Concat(By(result => result.Kind)))
        {
            IEnumerable<int> found = marks.Select(mark => group.Count(outcome => outcome.Seed > 0 && outcome.Seed <= mark))
                .Append(group.Count(outcome => outcome.IsFound));
            yield return $"| {group.Key} | {group.Count()} |{string.Concat(found.Select(count => $" {count} ({100 * count / group.Count()} %) |"))}";
        }

        IEnumerable<IGrouping<string, Outcome>> By(Func<(string Room, string Kind, Outcome Outcome), string> name) =>
            results.GroupBy(name, result => result.Outcome).OrderBy(group => group.Key, StringComparer.Ordinal);
    }
}
