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
            # Mutants

            A mutant is a small patch that puts a known bug into the engine, to check that the simulator or a test finds it. This directory has bugs that
            DEngine or another system has had, and a few invented ones for checkers that those do not exercise. `make mutants` writes this page.

                make mutants                                  # all of them
                make mutants MUTANTS="--only C1 --seeds 500"  # one; --shrink DIR also writes a short scenario for it
                make mutants MUTANTS="--check"                # only lists those whose lines or file are gone

            A mutant that survives or no longer applies is reported, and the exit code is 1. The others still run, and `make test` is not affected.

            ## Add one

            Write a file `ID-short-name.mutant`. An id is only a name: mutant D2 has nothing to do with [invariant](../../docs/internals/invariants.md) D2.

            | line | meaning |
            |---|---|
            | `bug: ...` | what goes wrong |
            | `notices: ...` | which check should find it |
            | `seen: ...` | which system has had the bug |
            | `test: tests/Core.Tests FILTER` | optional: these tests run instead of seeds, for code that the simulator does not run or seldom reaches |
            | `@@ core/File.cs` | begins a hunk: `-` removes a line, `+` adds one, a space keeps one. The old lines must be in the file exactly once |

            ## Results

            These results are those of the last full run. Mutants that were added since are not listed, and the code may have changed.

            That run had {results.Count} mutants, and found {found}: {needed.Length} by the cluster simulation and {found - needed.Length} by a named test. The simulation runs seeds 1 to {seeds}
            and stops at the first failure; the median is seed {needed.ElementAtOrDefault(needed.Length / 2)}, the highest seed {needed.LastOrDefault()}. The unchanged code must pass the same seed or test.
            The checkers were written with these bugs in view, so this guards against regressions and says little about unknown bugs.

            Capitals are the tags of the simulator's [checkers](../../docs/internals/checkers.md). Only the first that fails is listed, so those that back up others are missing.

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
