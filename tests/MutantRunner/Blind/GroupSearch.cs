using DEngine.Mutants.Switching;

namespace DEngine.Mutants.Blind;

/// <summary>
/// Finds the changes that a seed or a test fails with, without a run for each. Most changes leave a seed's trace hash as it is, so they are made
/// together, and only a group that alters the hash is halved. After <see cref="ExactSeeds"/> those that alter it often are made together as well, and their
/// group is taken apart only if it fails. A change counts as found only by a run in which it is the only one, so groups can lower the score
/// and cannot raise it. Any thread.
/// </summary>
/// <param name="results">By the number of the site; other sites are probes.</param>
internal sealed class GroupSearch(IReadOnlyList<BlindResult> results)
{
    public const int ExactSeeds = 100;

    private const double Often = 0.1;
    private const int OftenAlteringPerGroup = 8;

    /// <summary>A group is full when so many of its changes are expected to alter the run.</summary>
    private const double AlteringPerGroup = 0.5;

    private readonly Lock _lock = new();
    private readonly Dictionary<(int Site, bool Acts, bool IsTest), (int Runs, int Altered)> _seen = [];

    /// <summary>That a change which acts in a seed alters it, before anything is known of the change.</summary>
    public double ChanceOfSeed { get; init; } = 0.5;

    /// <summary>Whether two sites cannot be on together.</summary>
    public Func<int, int, bool> Excludes { get; init; } = (_, _) => false;

    /// <param name="job">Without changes.</param>
    /// <param name="name">Of the seed or the test.</param>
    /// <param name="plain">What has come of <paramref name="job"/>.</param>
    /// <param name="run">Runs a job.</param>
    /// <exception cref="MutantException">It fails without a change.</exception>
    public void Try(Job job, string name, JobResult plain, Func<Job, JobResult> run)
    {
        if (plain.IsFailure) throw new MutantException($"the unchanged tree does not pass {name}: {plain.Failure}");

        // A worker's first job is mostly compiling: twenty times that would be minutes for each change that does not end.
        job = job with { Limit = TimeSpan.FromSeconds(10 + Math.Min(plain.Elapsed.TotalSeconds * 20, 10 + plain.Elapsed.TotalSeconds)) };
        HashSet<int> acted = [.. plain.Acted];
        (List<int[]> byTrace, int[][] byFailure) = Groups(plain.Reached, acted, job);
        foreach (int[] group in byTrace.SelectMany(Apart)) Search(group, isKnownToAlter: false);
        foreach (int[] group in byFailure.SelectMany(Apart))
        {
            if (group.Length > 1 && !run(job with { On = group }).IsFailure) continue;
            foreach (int site in group) Search([site], isKnownToAlter: false);
        }

        bool Search(int[] group, bool isKnownToAlter)
        {
            JobResult? result = isKnownToAlter && group.Length > 1 ? null : run(job with { On = group });
            bool alters = result is null || result.IsFailure || result.Trace != plain.Trace;
            if (alters && group.Length > 1)
            {
                Search(group[(group.Length / 2)..], isKnownToAlter: !Search(group[..(group.Length / 2)], isKnownToAlter: false));
                return true;
            }

            // A busy machine, a test's threads or what another change has left in the worker may be the cause: it has to fail twice, and pass in between.
            bool fails = result!.IsFailure && !run(job).IsFailure && run(job with { On = group }).IsFailure;
            lock (_lock)
            {
                foreach (int site in group) Note((site, acted.Contains(site), job.Seed == 0), alters);
                if (fails) results[group[0]].OnFound(job.Seed, job.Seed > 0 ? SweepOutput.CheckerOf(result.Failure) : Outcome.FailedTest, name);
            }

            return alters;
        }
    }

    private IEnumerable<int[]> Apart(int[] group)
    {
        List<List<int>> parts = [];
        foreach (int site in group)
        {
            if (parts.Find(part => !part.Exists(other => Excludes(site, other))) is { } fitting) fitting.Add(site);
            else parts.Add([site]);
        }

        return parts.Select(part => part.ToArray());
    }

    private void Note((int Site, bool Acts, bool IsTest) key, bool alters)
    {
        (int runs, int altered) = _seen.GetValueOrDefault(key);
        _seen[key] = (runs + 1, altered + (alters ? 1 : 0));
        if (!key.IsTest) results[key.Site].OnSeed(key.Acts, alters);
    }

    private (List<int[]> ByTrace, int[][] ByFailure) Groups(int[] reached, HashSet<int> acted, Job job)
    {
        lock (_lock)
        {
            List<int[]> groups = [];
            List<int> group = [];
            double expected = 0;
            ILookup<bool, int> byOften = reached.Where(site => site < results.Count && results[site].IsOpenAt(job.Seed)).OrderBy(ChanceToAlter)
                .ToLookup(site => job.Seed > ExactSeeds && _seen.GetValueOrDefault((site, acted.Contains(site), false)).Altered >= 3
                    && ChanceToAlter(site) > Often);
            foreach (int site in byOften[false])
            {
                if (group.Count > 0 && expected + ChanceToAlter(site) > AlteringPerGroup)
                {
                    groups.Add([.. group]);
                    group.Clear();
                    expected = 0;
                }

                group.Add(site);
                expected += ChanceToAlter(site);
            }

            if (group.Count > 0) groups.Add([.. group]);

            // Other neighbours for each seed: two changes may fail together and not alone.
            int[] often = [.. byOften[true]];
            new Random((int)job.Seed).Shuffle(often);
            return (groups, [.. often.Chunk(OftenAlteringPerGroup)]);
        }

        double ChanceToAlter(int site)
        {
            (int runs, int altered) = _seen.GetValueOrDefault((site, acted.Contains(site), job.Seed == 0));
            double atFirst = !acted.Contains(site) ? 0.005 : job.Seed == 0 ? 0.05 : ChanceOfSeed;
            return (altered + atFirst) / (runs + 1);
        }
    }
}
