using System.Diagnostics;
using DEngine.Mutants.Blind;
using DEngine.Mutants.Switching;

namespace DEngine.Mutants.Bank;

/// <summary>Tries many mutants in one program, so that each costs its seeds, and neither a compiler nor a warm-up.</summary>
internal static class SwitchedBank
{
    /// <summary>For fewer, a program for each is faster.</summary>
    private const int MutantsMin = 10;

    private const int SeedsAtOnce = 100;

    public static bool IsWorthIt(string root, IEnumerable<Mutant> mutants)
    {
        SourceFile[] files = SourceFile.Load(root);
        return mutants.Count(mutant => SwitchedMutant.Of(mutant, files) is not null) >= MutantsMin;
    }

    /// <summary>Tries those of the mutants that can have a switch. The unchanged tree runs every seed as well.</summary>
    /// <param name="root">Of the tree.</param>
    /// <param name="mutants">They apply.</param>
    /// <param name="options">How many seeds.</param>
    /// <param name="copyDirectory">Null: a temporary one.</param>
    /// <param name="onOutcome">Once for each that is tried.</param>
    /// <exception cref="MutantException">The unchanged tree fails a seed.</exception>
    public static void Run(string root, IEnumerable<Mutant> mutants, TrialOptions options, string? copyDirectory, Action<Mutant, Outcome> onOutcome)
    {
        using var engine = new SwitchedEngine(root, copyDirectory, options.Jobs, withTests: false);
        SwitchedMutant[] sites = engine.Compiling(mutants.Select(mutant => SwitchedMutant.Of(mutant, engine.Files)).OfType<SwitchedMutant>());
        engine.Compile([.. sites, .. engine.Files.SelectMany(Probe.Of)]);
        BlindResult[] results = [.. sites.Select(site => new BlindResult(site.Mutant.Id, "", site.File.Path, 0, "", ""))];
        var search = new GroupSearch(results) { Excludes = (one, other) => sites[one].Excludes(sites[other]) };
        long started = Stopwatch.GetTimestamp();
        for (int done = 0; done < options.Seeds; done += SeedsAtOnce)
        {
            int last = Math.Min(done + SeedsAtOnce, options.Seeds);
            engine.ForEach(
                Enumerable.Range(done + 1, last - done).Select(seed => new Job(seed)),
                (job, worker) => search.Try(job, $"seed {job.Seed}", worker.Do(job), worker.Do));
            foreach ((SwitchedMutant site, BlindResult result) in sites.Zip(results))
            {
                if (result.Outcome.Seed > done) onOutcome(site.Mutant, result.Outcome);
                else if (!result.Outcome.IsFound && last == options.Seeds) onOutcome(site.Mutant, result.Outcome with { Reason = BlindPage.Describe(result) });
            }

            Console.WriteLine($"{last} seeds, {Stopwatch.GetElapsedTime(started).TotalSeconds:F0} s: "
                + $"{results.Count(result => !result.Outcome.IsFound)} of {sites.Length} mutants with a switch are left");
        }
    }
}
