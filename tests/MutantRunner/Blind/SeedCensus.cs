using System.Diagnostics;
using DEngine.Mutants.Switching;

namespace DEngine.Mutants.Blind;

/// <summary>
/// The census without tests: which changes does no seed notice? It shows which faults and checks the simulator lacks. It is made for thousands of changes, so
/// they are tried in groups that grow, and a failure is believed at once: the list is a guide, and no score.
/// </summary>
internal sealed class SeedCensus
{
    private const int GroupMax = 24;

    /// <summary>So many failures in a row may be due to what an earlier change has left in the worker.</summary>
    private const int FailuresInARowMax = 16;

    private readonly BlindResult[] _results;
    private readonly Lock _lock = new();

    private SeedCensus(BlindResult[] results) => _results = results;

    /// <param name="root">Of the tree.</param>
    /// <param name="only">Ids of changes or beginnings of paths, with commas between them.</param>
    /// <param name="options">How many seeds.</param>
    /// <param name="copyDirectory">Null: a temporary one.</param>
    public static void Run(string root, string only, TrialOptions options, string? copyDirectory)
    {
        using var engine = new SwitchedEngine(root, copyDirectory, options.Jobs, withTests: false);
        var census = new SeedCensus(Census.Compile(engine, root, only));
        long started = Stopwatch.GetTimestamp();
        engine.ForEach(Enumerable.Range(1, options.Seeds).Select(seed => new Job(seed)), (job, worker) =>
        {
            census.Try(job, worker);
            lock (census._lock)
                Census.Report(root, census._results, $"seed {job.Seed}, {Stopwatch.GetElapsedTime(started).TotalSeconds:F0} s", Describe);
        });
    }

    private static string Describe(BlindResult change) =>
        change.Acted > 0 ? $" [acts in {change.Acted} seeds]" : change.Reached > 0 ? " [never decides]" : " [never executed]";

    private void Try(Job job, WorkerProcess worker)
    {
        JobResult plain = worker.Do(job);
        if (plain.IsFailure) throw new MutantException($"the unchanged tree does not pass seed {job.Seed}: {plain.Failure}");
        Job bounded = job with { StepsMax = (plain.Steps * 4) + 1_000_000, Limit = TimeSpan.FromSeconds(5) + plain.Elapsed };
        int failuresInARow = 0;
        foreach (int[] group in Groups(job.Seed, plain)) Search([.. group.Where(IsOpen)], isKnownToFail: false);

        bool Search(int[] group, bool isKnownToFail)
        {
            if (group.Length == 0 || ((group.Length == 1 || !isKnownToFail) && !Fails(group))) return false;
            if (group.Length > 1)
            {
                Search(group[(group.Length / 2)..], isKnownToFail: !Search(group[..(group.Length / 2)], isKnownToFail: false));
                return true;
            }

            lock (_lock) _results[group[0]].OnFound(job.Seed, "", "");
            return true;
        }

        bool Fails(int[] group)
        {
            bool fails = worker.Do(bounded with { On = group }).IsFailure;
            failuresInARow = fails ? failuresInARow + 1 : 0;
            if (fails && failuresInARow % FailuresInARowMax == 0) worker.Do(job);
            return fails;
        }
    }

    private bool IsOpen(int site)
    {
        lock (_lock) return site < _results.Length && !_results[site].Outcome.IsFound;
    }

    /// <summary>The more seeds a change has outlived, the larger its group. Each seed gives it other neighbours, for one may hide another.</summary>
    private int[][] Groups(long seed, JobResult plain)
    {
        HashSet<int> acted = [.. plain.Acted];
        int[] open = [.. plain.Reached.Where(IsOpen)];
        new Random((int)seed).Shuffle(open);
        lock (_lock)
        {
            foreach (int site in open) _results[site].OnSeed(acted.Contains(site), alters: false);
            return [.. open.Where(acted.Contains).GroupBy(SizeOfGroup).SelectMany(ofSize => ofSize.Chunk(ofSize.Key))];
        }

        int SizeOfGroup(int site) => _results[site].Acted switch { 1 => 1, 2 => 2, <= 4 => 4, <= 8 => 8, <= 16 => 16, _ => GroupMax };
    }
}
