using System.CommandLine;
using DEngine.Mutants.Switching;

namespace DEngine.Mutants;

/// <summary>The command line.</summary>
internal static class MutantsCommand
{
    private const int AllFound = 0, SomeMissed = 1, Broken = 2;

    public static RootCommand Create()
    {
        var only = new Option<string?>("--only")
        {
            Description = "Only these ids, or files whose name begins so, such as C1,D1a,RI; writes no page.",
            HelpName = "IDS",
        };
        var seeds = new Option<int>("--seeds") { Description = "Seeds for each mutant, from 1 on.", DefaultValueFactory = _ => 300 };
        var jobs = new Option<int>("--jobs") { Description = "Mutants at the same time.", DefaultValueFactory = _ => Environment.ProcessorCount };
        var limit = new Option<int>("--limit") { Description = "Seconds of wall clock for one sweep or test.", DefaultValueFactory = _ => 600 };
        var copy = new Option<string?>("--copy") { Description = "Where the copy of the tree is made, and kept for the next time.", HelpName = "DIR" };
        var shrink = new Option<string?>("--shrink")
        {
            Description = "Shrink the first seed of each mutant found to a scenario in this directory.",
            HelpName = "DIR",
        };
        var check = new Option<bool>("--check") { Description = "Only list the mutants whose lines or files are gone." };
        var command = new RootCommand("Puts known bugs into a copy of the tree, one at a time, and checks that a seed or a test finds each.")
        {
            only, seeds, jobs, limit, copy, shrink, check, Worker.CreateCommand(),
        };
        command.SetAction(parsed =>
        {
            var options = new RunOptions(parsed.GetValue(seeds), parsed.GetValue(jobs), TimeSpan.FromSeconds(parsed.GetValue(limit)))
            {
                ScenarioDirectory = parsed.GetValue(shrink) is { } directory ? Path.GetFullPath(directory) : null,
            };
            try
            {
                if (options.Seeds < 1 || options.Jobs < 1 || options.Limit <= TimeSpan.Zero)
                    throw new MutantException("--seeds, --jobs and --limit must be 1 or more");
                string root = FindRoot();
                Mutant[] mutants = Select(MutantBank.Load(root), parsed.GetValue(only));
                if (parsed.GetValue(check)) return Check(root, mutants);
                (Mutant, Outcome)[] results = [.. mutants.Zip(new BankRun(root, mutants, options).Run(parsed.GetValue(copy)))];
                if (parsed.GetValue(only) is null) File.WriteAllText(Path.Combine(root, ResultPage.Path), ResultPage.Write(results, options.Seeds));
                return Report(results);
            }
            catch (MutantException e)
            {
                Console.Error.WriteLine(e.Message);
                return Broken;
            }
        });
        return command;
    }

    private static int Check(string root, Mutant[] mutants)
    {
        string[] stale =
            [.. from mutant in mutants let why = MutantBank.WhyStale(mutant, root) where why is not null select $"{mutant.FileName} no longer applies: {why}"];
        foreach (string line in stale) Console.WriteLine(line);
        Console.WriteLine($"{mutants.Length - stale.Length} of {mutants.Length} mutants apply");
        return stale.Length == 0 ? AllFound : SomeMissed;
    }

    private static int Report((Mutant Mutant, Outcome Outcome)[] results)
    {
        foreach ((Mutant mutant, Outcome outcome) in results.Where(result => !result.Outcome.IsFound))
            Console.WriteLine($"{mutant.FileName} {(outcome.IsStale ? "no longer applies; update or delete it" : "survives")}: {outcome.Reason}");
        int found = results.Count(result => result.Outcome.IsFound), stale = results.Count(result => result.Outcome.IsStale);
        Console.WriteLine($"{found} of {results.Length} found, {results.Length - found - stale} survive, {stale} no longer apply");
        return found == results.Length ? AllFound : SomeMissed;
    }

    private static Mutant[] Select(IReadOnlyList<Mutant> all, string? only)
    {
        if (only is null) return [.. all];
        string[] wanted = only.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        var selected = new HashSet<Mutant>();
        foreach (string name in wanted)
        {
            Mutant[] meant = [.. all.Where(mutant => mutant.IsSelectedBy(name))];
            if (meant.Length == 0) meant = [.. all.Where(mutant => mutant.BeginsWith(name))];
            if (meant.Length == 0) throw new MutantException($"there is no mutant {name}");
            selected.UnionWith(meant);
        }

        return [.. all.Where(selected.Contains)];
    }

    /// <summary>Finds the nearest directory above the executable that has a global.json.</summary>
    private static string FindRoot()
    {
        for (DirectoryInfo? at = new(AppContext.BaseDirectory); at is not null; at = at.Parent)
        {
            if (File.Exists(Path.Combine(at.FullName, "global.json"))) return at.FullName;
        }

        throw new MutantException($"no global.json above {AppContext.BaseDirectory}");
    }
}
