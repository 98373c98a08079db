using System.CommandLine;
using System.Globalization;
using System.Text.RegularExpressions;
using DEngine.Mutants.Bank;
using DEngine.Mutants.Blind;
using DEngine.Mutants.Switching;

namespace DEngine.Mutants;

/// <summary>The command line, and the course of the whole.</summary>
internal static class MutantsCommand
{
    private const int Done = 0;
    private const int Unexplained = 1;
    private const int Broken = 2;

    public static RootCommand Create()
    {
        var only = new Option<string?>("--only") { Description = "Only these rows, or those whose file's name begins so, such as C1,D1a,L16-acknow; writes no page.", HelpName = "IDS" };
        var seeds = new Option<int>("--seeds") { Description = "Seeds for each mutant, from 1 on.", DefaultValueFactory = _ => 2000 };
        var jobs = new Option<int>("--jobs") { Description = "Mutants at the same time.", DefaultValueFactory = _ => Environment.ProcessorCount };
        var limit = new Option<int>("--limit") { Description = "Seconds of wall clock for one sweep.", DefaultValueFactory = _ => 1800 };
        var copy = new Option<string?>("--copy") { Description = "Where the copy of the tree is made, and kept for the next time.", HelpName = "DIR" };
        var shrink = new Option<string?>("--shrink") { Description = "Shrink the first seed of each mutant found to a scenario in this directory.", HelpName = "DIR" };
        var check = new Option<bool>("--check") { Description = "Only check that every mutant applies, and every line of unreached.txt." };
        var resume = new Option<bool>("--resume") { Description = "Go on with the last run of the whole bank: what it has found is not tried again." };
        var blind = new Option<int>("--blind") { Description = "Instead of the bank, try so many changes that a script makes.", HelpName = "N" };
        var set = new Option<int>("--set") { Description = "Which blind changes; each release takes the next number.", DefaultValueFactory = _ => 1 };
        var otherKinds = new Option<bool>("--other-kinds") { Description = "The blind changes are wrong values, which no check was written for." };
        var branches = new Option<bool>("--branches") { Description = "Instead of the bank, find the branches that no seed executes." };
        var page = new Option<bool>("--page") { Description = "Write the blind set's page from its last results, as after a change of equivalent.txt." };
        var census = new Option<string?>("--census") { Description = "Instead of the bank, try every change of the script with these paths or ids.", HelpName = "PATHS" };
        var tests = new Option<string?>("--tests") { Description = "The census runs the tests whose names match, and not all quick ones.", HelpName = "REGEX" };
        var noTests = new Option<bool>("--no-tests") { Description = "The census runs seeds alone." };
        var command = new RootCommand("Puts known bugs into a copy of the tree, one at a time, and counts how many a sweep finds.")
        {
            only, seeds, jobs, limit, copy, shrink, check, resume, blind, set, otherKinds, branches, page, census, tests, noTests, Worker.CreateCommand(),
        };
        command.SetAction(parsed =>
        {
            var options = new TrialOptions(parsed.GetValue(seeds), parsed.GetValue(jobs), TimeSpan.FromSeconds(parsed.GetValue(limit)))
            {
                ScenarioDirectory = parsed.GetValue(shrink) is { } directory ? Path.GetFullPath(directory) : null,
            };
            var draw = new BlindDraw(parsed.GetValue(set), parsed.GetValue(blind), parsed.GetValue(only)) { HasOtherKinds = parsed.GetValue(otherKinds) };
            try
            {
                string root = FindRoot();
                if (parsed.GetValue(check)) return Check(root);
                if (parsed.GetValue(page)) BlindPage.Write(root, BlindResults.Load(root));
                else if (parsed.GetValue(census) is { } files && parsed.GetValue(noTests)) SeedCensus.Run(root, files, options, parsed.GetValue(copy));
                else if (parsed.GetValue(census) is { } paths) Census.Run(root, paths, Pattern(parsed.GetValue(tests)), options, parsed.GetValue(copy));
                else if (parsed.GetValue(branches)) return BranchPage.Write(root, options, parsed.GetValue(copy)) ? Done : Unexplained;
                else if (parsed.GetValue(blind) <= 0) return Run(root, parsed.GetValue(only), options, parsed.GetValue(copy), parsed.GetValue(resume));
                else BlindSet.Run(root, draw, options, parsed.GetValue(copy));
                return Done;
            }
            catch (MutantException e)
            {
                Console.Error.WriteLine(e.Message);
                return Broken;
            }
        });
        return command;
    }

    private static Regex? Pattern(string? text)
    {
        try
        {
            return text is null ? null : new Regex(text);
        }
        catch (RegexParseException e)
        {
            throw new MutantException($"--tests: {e.Message}");
        }
    }

    private static int Check(string root)
    {
        IReadOnlyList<Mutant> mutants = MutantBank.Load(root);
        if (!AllApply(mutants, root)) return Broken;
        UnreachedBranches.Load(root, [.. SourceFile.Load(root).SelectMany(Probe.Of)]);
        Console.WriteLine($"{mutants.Count} mutants apply");
        return Done;
    }

    private static bool AllApply(IReadOnlyList<Mutant> mutants, string root)
    {
        bool apply = true;
        foreach (Mutant mutant in mutants)
        {
            try
            {
                MutantBank.Mutate(mutant, root);
            }
            catch (MutantException e)
            {
                apply = false;
                Console.Error.WriteLine(e.Message);
            }
        }

        return apply;
    }

    private static int Run(string root, string? only, TrialOptions options, string? copyDirectory, bool resumes)
    {
        Mutant[] mutants = Select(MutantBank.Load(root), only);
        if (!AllApply(mutants, root)) return Broken;
        KeptOutcomes? kept = only is null ? new KeptOutcomes(root, resumes) : null;
        Outcome[] outcomes = new BankRun(root, mutants, options, copyDirectory, kept).Run();

        // A mutant that cannot be tried says nothing of the simulator: no score then.
        (Mutant Mutant, Outcome Outcome)[] broken = [.. mutants.Zip(outcomes).Where(result => result.Second.Checker == Outcome.NotTried)];
        foreach ((Mutant mutant, Outcome outcome) in broken) Console.Error.WriteLine($"{mutant.Id} {mutant.Name} cannot be tried: {outcome.Reason}");
        return broken.Length > 0 ? Broken : Report(root, new Score([.. mutants.Zip(outcomes)]), options, isWhole: only is null);
    }

    private static int Report(string root, Score score, TrialOptions options, bool isWhole)
    {
        foreach ((Mutant mutant, _) in score.Survivors)
            Console.WriteLine($"survives: {mutant.Id} {mutant.Name}: {(mutant.Survives.Length > 0 ? mutant.Survives : "not known why")}");
        foreach ((Mutant mutant, Outcome outcome) in score.Results)
        {
            if (outcome.IsFound && mutant.Survives.Length > 0) Console.WriteLine($"{mutant.Id} is found now: its line \"survives:\" can go");
        }

        if (isWhole)
        {
            File.WriteAllText(Path.Combine(root, ScorePage.Path), ScorePage.Write(score, options, MutantBank.LoadNotApplicable(root)));
            Console.WriteLine($"{ScorePage.Path} is written");
        }

        Console.WriteLine(Invariant($"{score.Found} of {score.Results.Count} found ({score.Percent:F1} %), median first seed {score.MedianSeeds}"));
        Console.WriteLine($"not found: {(score.Survivors.Any() ? string.Join(", ", score.Survivors.Select(result => result.Mutant.Id)) : "none")}");
        return score.Unexplained.Any() ? Unexplained : Done;
    }

    private static Mutant[] Select(IReadOnlyList<Mutant> all, string? only)
    {
        if (only is null) return [.. all];
        string[] wanted = only.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        var selected = new HashSet<Mutant>();
        foreach (string name in wanted)
        {
            Mutant[] meant = [.. all.Where(mutant => mutant.IsMeantBy(name))];
            if (meant.Length == 0) meant = [.. all.Where(mutant => mutant.BeginsWith(name))];
            if (meant.Length == 0) throw new MutantException($"there is no mutant {name}");
            selected.UnionWith(meant);
        }

        return [.. all.Where(selected.Contains)];
    }

    private static string Invariant(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);

    /// <summary>The nearest directory above the program with a global.json.</summary>
    private static string FindRoot()
    {
        for (DirectoryInfo? at = new(AppContext.BaseDirectory); at is not null; at = at.Parent)
        {
            if (File.Exists(Path.Combine(at.FullName, "global.json"))) return at.FullName;
        }

        throw new MutantException($"no global.json above {AppContext.BaseDirectory}");
    }
}
