namespace DEngine.Mutants;

/// <summary>Writes tests/mutants/README.md: what mutants are, and which check finds which.</summary>
internal static class ResultPage
{
    public const string Path = "tests/mutants/README.md";

    public static string Write(IReadOnlyList<(Mutant Mutant, Outcome Outcome)> results, int seeds)
    {
        IEnumerable<string> rows =
            from result in results
            group result.Mutant by FinderOf(result.Mutant, result.Outcome) into same
            orderby same.Key.ToUpperInvariant()
            select $"| {same.Key} | {string.Join(", ", same.Select(mutant => $"[{mutant.Id}]({mutant.FileName})"))} |";
        long[] needed = [.. results.Select(result => result.Outcome.Seed).Where(seed => seed > 0).Order()];
        int found = results.Count(result => result.Outcome.IsFound);
        return $"""
            # Mutation testing

            A mutant is a small patch that injects a known bug into the engine, to check that the simulator or a test detects it. This directory has bugs that
            DEngine or another system has had, and a few invented bugs for checkers that the real ones do not exercise. `make mutants` generates this page.

                make mutants                                  # all of them
                make mutants MUTANTS="--only C1 --seeds 500"  # one; --shrink DIR also writes a short scenario for it
                make mutants MUTANTS="--check"                # only lists the mutants that no longer apply

            A mutant that survives or no longer applies is reported, and the exit code is 1. The other mutants still run. `make test-all` does not run mutants.

            ## Add a mutant

            Create a file `ID-short-name.mutant`. The ID is only a name: mutant D2 is unrelated to [invariant](../../docs/internals/invariants.md) D2.

            | line | meaning |
            |---|---|
            | `bug: ...` | what goes wrong |
            | `notices: ...` | which check should detect it |
            | `seen: ...` | which system has had the bug |
            | `test: tests/Core.Tests FILTER` | optional: runs these tests instead, for code that the simulator does not run or seldom reaches |
            | `@@ core/File.cs` | begins a hunk: `-` removes a line, `+` adds one, a space keeps one. The original lines must occur exactly once in the file |

            ## Results

            These results are from the last full run. Mutants that were added since are not listed, and the code may have changed.

            That run had {results.Count} mutants, and found {found}: {needed.Length} by the cluster simulation
            and {found - needed.Length} by a named test. The simulation runs seeds 1 to {seeds}
            and stops at the first failure.
            The median failing seed is {needed.ElementAtOrDefault(needed.Length / 2)}, and the highest is {needed.LastOrDefault()}.
            The unchanged code must pass the same seed or test.
            The checkers were written with these bugs in mind, so mutation testing guards against regressions but says little about unknown bugs.

            Uppercase names are the tags of the simulator's [checkers](../../simulation/checkers.md).
            Only the first checker that fails is listed, so checkers that act as a backup for others do not appear.

            | found by | mutants |
            |---|---|
            {string.Join('\n', rows)}

            """;
    }

    private static string FinderOf(Mutant mutant, Outcome outcome) => outcome switch
    {
        { IsStale: true } => "**no longer applies**",
        { IsFound: false } => "**not found**",
        _ => mutant.Test?.Project ?? outcome.Checker.Split(' ')[0],
    };
}
