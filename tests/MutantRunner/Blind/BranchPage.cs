using System.Collections.Concurrent;
using DEngine.Mutants.Switching;

namespace DEngine.Mutants.Blind;

/// <summary>Runs seeds and tests with a probe in each branch and beside each invariant, and writes the page of what was never executed.</summary>
internal static class BranchPage
{
    private const string Page = "tests/mutants/branches.md";
    private const int SeedsForProgress = 500;

    /// <summary>Threads, which no seed runs.</summary>
    private const string RoomWithoutSeeds = "transport/Runtime";

    /// <returns>Each branch that no seed executes has its reason, and no other has one.</returns>
    public static bool Write(string root, TrialOptions options, string? copyDirectory)
    {
        using var engine = new SwitchedEngine(root, copyDirectory, options.Jobs);
        Probe[] probes = [.. engine.Files.SelectMany(Probe.Of)];
        Dictionary<Probe, string> reasons = UnreachedBranches.Load(root, probes);
        engine.Compile(probes);
        var firstSeeds = new ConcurrentDictionary<int, long>();
        var tested = new ConcurrentDictionary<int, bool>();
        var failures = new ConcurrentQueue<string>();
        string[] tests = engine.ListTests();
        engine.ForEach([.. Enumerable.Range(1, options.Seeds).Select(seed => new Job(seed)), .. tests.Select((_, test) => new Job(0, test))], (job, worker) =>
        {
            JobResult result = worker.Do(job);
            if (result.IsFailure) Fail($"{(job.Seed > 0 ? $"seed {job.Seed}" : tests[job.Test])}: {result.Failure}");
            foreach (int site in result.Reached)
            {
                if (job.Seed == 0) tested[site] = true;
                else firstSeeds.AddOrUpdate(site, job.Seed, (_, first) => Math.Min(first, job.Seed));
            }

            if (job.Seed > 0 && job.Seed % SeedsForProgress == 0) Console.WriteLine($"{job.Seed} seeds: {firstSeeds.Count} of {probes.Length} branches");
        });

        Branch[] branches =
        [
            .. probes.Select((probe, site) =>
                new Branch(probe, firstSeeds.GetValueOrDefault(site), tested.ContainsKey(site), reasons.GetValueOrDefault(probe))),
        ];
        File.WriteAllLines(Path.Combine(root, Page), Lines(branches, options.Seeds));
        Console.WriteLine($"{Page} is written");
        if (!failures.IsEmpty) throw new MutantException($"the unchanged tree has failed {failures.Count} times");
        Branch[] wrong = [.. branches.Where(branch => branch.IsUnexplained || branch is { FirstSeed: > 0, Reason: not null })];
        foreach (Branch branch in wrong)
        {
            string verdict = branch.IsUnexplained ? "no seed executes it, and no reason is" : $"seed {branch.FirstSeed} executes it, although it is";
            Console.WriteLine($"{branch.Place}: {verdict} in {UnreachedBranches.Path}");
        }

        return wrong.Length == 0;

        void Fail(string failure)
        {
            failures.Enqueue(failure);
            Console.WriteLine(failure);
        }
    }

    private static IEnumerable<string> Lines(Branch[] branches, int seeds)
    {
        int[] marks = [.. SeedTable.Marks.Where(mark => mark < seeds), seeds];
        return
        [
            "# What does the simulator never execute?",
            "",
            $"Written by `make branches BRANCH_SEEDS={seeds}`. There is a probe in each body of an `if`, `else`, loop, `case` and `catch` of `core`, `storage` and `runtime`,",
            "and beside each invariant. FASTER and `storage/Disk` are left out. The tests are those of [the blind set](blind.md).",
            "",
            $"| | branches |{string.Concat(marks.Select(mark => $" in {mark} seeds |"))} by a seed or a test |",
            $"|---|---:|{string.Concat(marks.Select(_ => "---:|"))}---:|",
            .. from room in branches.GroupBy(_ => "**all**").Concat(branches.GroupBy(branch => branch.Probe.File.Room))
               let counts = marks.Select(mark => room.Count(branch => branch.FirstSeed > 0 && branch.FirstSeed <= mark))
               select $"| {room.Key} | {room.Count()} | {string.Join(" | ", counts)} | {room.Count(branch => branch.FirstSeed > 0 || branch.IsTested)} |",
            "",
            $"No seed runs `{RoomWithoutSeeds}`, which has the threads: a branch of it is listed only if no test executes it.",
            $"Of the other branches {branches.Count(branch => branch.IsUnexplained)} are executed by no seed, and have no reason in [unreached.txt](unreached.txt).",
            "",
            "| where | branch | executed by a test | why no seed executes it |",
            "|---|---|---|---|",
            .. from branch in branches
               where branch.FirstSeed == 0 && (branch.Probe.File.Room != RoomWithoutSeeds || !branch.IsTested)
               let reason = ScorePage.Cell(branch.Reason ?? (branch.IsUnexplained ? "**not known**" : "No seed runs threads."))
               select $"| {branch.Place} | {BlindPage.Code(branch.Probe.Code)} | {(branch.IsTested ? "yes" : "no")} | {reason} |",
        ];
    }

    /// <param name="Probe">Where.</param>
    /// <param name="FirstSeed">That has executed it; 0: none.</param>
    /// <param name="IsTested">A test has executed it.</param>
    /// <param name="Reason">Why no seed can; null: none is given.</param>
    private sealed record Branch(Probe Probe, long FirstSeed, bool IsTested, string? Reason)
    {
        public string Place => $"{Probe.File.Path}:{Probe.Line}";

        public bool IsUnexplained => FirstSeed == 0 && Reason is null && Probe.File.Room != RoomWithoutSeeds;
    }
}
