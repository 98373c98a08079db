using System.Diagnostics;
using DEngine.Mutants.Switching;

namespace DEngine.Mutants.Blind;

/// <summary>Tries changes that no one has chosen. The page is written after each hundred seeds, so a run can be stopped.</summary>
internal static class BlindSet
{
    private const int SeedsAtOnce = 100;
    private const int TestsForProgress = 200;

    public static void Run(string root, BlindDraw draw, TrialOptions options, string? copyDirectory)
    {
        using var engine = new SwitchedEngine(root, copyDirectory, options.Jobs);
        BlindChange[] changes = [.. BlindChange.Draw(engine.Files, draw.Set, draw.HasOtherKinds).Where(draw.Wants).Where(engine.Compiles).Take(draw.Count)];
        if (changes.Length == 0) throw new MutantException($"there is no change {draw.Only}");

        // Probes let a worker leave a loop without end.
        engine.Compile([.. changes, .. engine.Files.SelectMany(Probe.Of)]);
        BlindResult[] results = [.. changes.Select(BlindResult.Of)];
        var search = new GroupSearch(results);
        long started = Stopwatch.GetTimestamp();
        for (int done = 0; done < options.Seeds;)
        {
            int seeds = Math.Min(SeedsAtOnce, options.Seeds - done);
            engine.ForEach(
                Enumerable.Range(done + 1, seeds).Select(seed => new Job(seed)), (job, worker) => search.Try(job, $"seed {job.Seed}", worker.Do(job), worker.Do));
            done += seeds;
            Report(done);
            if (done > SeedsAtOnce || draw.Only is not null) continue;
            string[] tests = engine.ListTests();
            engine.ForEach(tests.Select((_, test) => new Job(0, test)), (job, worker) =>
            {
                search.Try(job, tests[job.Test], worker.Do(job), worker.Do);
                if (job.Test % TestsForProgress == TestsForProgress - 1) Console.WriteLine($"{job.Test + 1} of {tests.Length} tests");
            });

            // A test that a change has ended may have left threads, which would run beside the seeds.
            engine.EndWorkers();
            Report(done);
        }

        foreach (BlindResult result in draw.Only is null ? [] : results)
            Console.WriteLine($"{result.Id} {result.Path}:{result.Line} {BlindPage.Describe(result)}");

        void Report(int seeds)
        {
            Console.WriteLine($"{seeds} seeds, {Stopwatch.GetElapsedTime(started).TotalSeconds:F0} s: of {results.Length} changes a seed has found "
                + $"{results.Count(result => result.Outcome.Seed > 0)}, a seed or a test {results.Count(result => result.Outcome.IsFound)}");
            if (draw.Only is not null) return;
            var all = new BlindResults(draw.Set, seeds, results, draw.HasOtherKinds);
            all.Save(root);
            BlindPage.Write(root, all);
        }
    }
}

/// <summary>Which changes are tried.</summary>
/// <param name="Set">Each number gives other changes.</param>
/// <param name="Count">Of those that compile.</param>
/// <param name="Only">Ids of changes or beginnings of paths, with commas between them; these meet seeds only, and no page is written. Null: all.</param>
internal sealed record BlindDraw(int Set, int Count, string? Only)
{
    /// <summary>Of <see cref="OtherKinds"/>, and not of the usual ones.</summary>
    public bool HasOtherKinds { get; init; }

    public bool Wants(BlindChange change) =>
        Only is null || Only.Split(',').Any(name => name == change.Id || change.File.Path.StartsWith(name, StringComparison.Ordinal));
}
