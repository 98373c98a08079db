using System.Collections.Concurrent;
using DEngine.Mutants.Switching;

namespace DEngine.Mutants.Blind;

/// <summary>Runs seeds and tests with a probe in each branch and beside each invariant, and writes the page of what was never executed.</summary>
internal static class BranchPage
{
    private const string Page = "tests/mutants/branches.md";
    private const int SeedsForProgress = 500;

    public static void Write(string root, TrialOptions options, string? copyDirectory)
    {
        using var engine = new SwitchedEngine(root, copyDirectory, options.Jobs);
        Probe[] probes = [.. engine.Files.SelectMany(Probe.Of)];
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

        Branch[] branches = [.. probes.Select((probe, site) => new Branch(probe, firstSeeds.GetValueOrDefault(site), tested.ContainsKey(site)))];
        File.WriteAllLines(Path.Combine(root, Page), Lines(branches, options.Seeds));
        Console.WriteLine($"{Page} is written");
        if (!failures.IsEmpty) throw new MutantException($"the unchanged tree has failed {failures.Count} times");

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
            "These lines begin a branch that no seed executes. A `!` marks one that only throws.",
            "",
            "| file | executed by a test | executed by nothing |",
            "|---|---|---|",
            .. from branch in branches
               where branch.FirstSeed == 0
               group branch by branch.Probe.File.Path into file
               select $"| {file.Key} | {string.Join(' ', file.Where(branch => branch.IsTested))} | {string.Join(' ', file.Where(branch => !branch.IsTested))} |",
        ];
    }

    /// <param name="Probe">Where.</param>
    /// <param name="FirstSeed">That has executed it; 0: none.</param>
    /// <param name="IsTested">A test has executed it.</param>
    private sealed record Branch(Probe Probe, long FirstSeed, bool IsTested)
    {
        public override string ToString() => $"{Probe.Line}{(Probe.OnlyThrows ? "!" : "")}";
    }
}
