using System.Globalization;
using System.Text;

namespace DEngine.Mutants;

/// <summary>tests/mutants/README.md: the mutants, and what finds each.</summary>
internal static class ScorePage
{
    public const string Path = "tests/mutants/README.md";

    public static string Write(Score score, TrialOptions options, IReadOnlyList<(string Id, string Reason)> notApplicable)
    {
        var page = new StringBuilder();
        CultureInfo culture = CultureInfo.InvariantCulture;
        page.Append("# Does the simulator find bugs that are known?\n\n");
        page.Append("Written by `make mutants`. Each mutant puts a known bug into the code, and the simulator runs its seeds from 1 on. \"Found by\" is the\n");
        page.Append("[checker](../../docs/simulation.md#phases-and-verdicts) that noticed it. `TEST` is a test that the mutant names, and no seeds are\n");
        page.Append("run for it: the simulator does not run that code, or seeds seldom or never come to that case.\n\n");
        page.Append(culture, $"**{score.Found} of {score.Results.Count} found ({score.Percent:F1} %), median {score.MedianSeeds} seeds**, ");
        page.Append(culture, $"of at most {options.Seeds} each: {score.FoundBySeeds} by a seed, {score.Found - score.FoundBySeeds} by a test.\n");
        page.Append(culture, $"The unchanged tree passes all of them. After seed {Blind.GroupSearch.ExactSeeds} mutants ");
        page.Append("that alter most runs are tried\nin groups, so an earlier seed than the one named may find such a mutant.\n\n");
        page.Append("Checkers and draws were made with these in view: [the blind set](blind.md) is the fairer score.\n\n");
        (string, string, Outcome)[] rows =
            [.. score.Results.Select(result => (result.Mutant.Edits[0].Path.Split('/')[0], result.Mutant.Id[..1], result.Outcome))];
        page.AppendJoin('\n', SeedTable.Write(rows, options.Seeds)).Append("\n\n");
        page.Append("| mutant | found by | seeds |\n|---|---|---:|\n");
        foreach ((Mutant mutant, Outcome outcome) in score.Results)
        {
            string checker = outcome.IsFound ? outcome.Checker : "**not found**";
            string seeds = outcome.IsFound && mutant.Test is null ? outcome.Seed.ToString(culture) : "";
            page.Append(culture, $"| [{mutant.Id}]({mutant.FileName}) {mutant.Name} | {checker} | {seeds} |\n");
        }

        AppendSurvivors(page, score);
        page.Append("\n## Not applicable\n\n");
        page.Append("| row | why not |\n|---|---|\n");
        foreach ((string id, string reason) in notApplicable) page.Append(culture, $"| {id} | {Cell(reason)} |\n");
        return page.ToString();
    }

    private static void AppendSurvivors(StringBuilder page, Score score)
    {
        if (!score.Survivors.Any()) return;
        page.Append("\n## Survivors\n\n| mutant | should be noticed by | why it is not |\n|---|---|---|\n");
        foreach ((Mutant mutant, Outcome outcome) in score.Survivors)
        {
            string why = mutant.Survives.Length > 0 ? mutant.Survives : $"not known: {outcome.Reason}";
            page.Append(CultureInfo.InvariantCulture, $"| {mutant.Id} | {Cell(mutant.Notices)} | {Cell(why)} |\n");
        }
    }

    public static string Cell(string text) => text.Replace("|", "\\|", StringComparison.Ordinal);
}
