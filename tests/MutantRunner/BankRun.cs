using System.Collections.Concurrent;
using System.Diagnostics;
using DEngine.Mutants.Switching;

namespace DEngine.Mutants;

/// <summary>Runs mutants. As many as possible share one binary with a switch for each, and the rest are compiled separately.</summary>
/// <param name="root">The root of the source tree.</param>
/// <param name="mutants">The mutants to run. Any that no longer applies is reported as stale.</param>
/// <param name="options">The limits for each mutant.</param>
internal sealed class BankRun(string root, Mutant[] mutants, RunOptions options)
{
    private readonly Outcome?[] _outcomes = new Outcome?[mutants.Length];
    private readonly Lock _lock = new();

    private Mutant[] Remaining => [.. mutants.Where((_, i) => _outcomes[i] is null)];

    /// <param name="copyDirectory">The directory in which the tree is copied and built, or null for a temporary directory.</param>
    /// <returns>The outcomes, in the order of the mutants.</returns>
    /// <exception cref="MutantException">The unchanged tree does not compile, or fails a seed or a test.</exception>
    public Outcome[] Run(string? copyDirectory)
    {
        foreach (Mutant mutant in mutants)
        {
            if (MutantBank.WhyStale(mutant, root) is { } reason) Run(mutant, () => Outcome.Stale(reason));
        }

        if (Remaining.Length > 0)
        {
            Console.WriteLine("Building a copy of the tree ...");
            using var copy = new WorkingCopy(root, copyDirectory);
            copy.Build(Remaining.Select(mutant => mutant.Test?.Project ?? WorkingCopy.SimulatorProject).Distinct());
            var compiler = new MutantCompiler(copy.Root, copy.ProjectDirectories);
            if (options.ScenarioDirectory is null) RunSwitched(copy, compiler);
            RunEach(new SingleRun(copy, compiler, options));
        }

        return [.. _outcomes.OfType<Outcome>()];
    }

    private void RunSwitched(WorkingCopy copy, MutantCompiler compiler)
    {
        var engine = new SwitchedEngine(copy, compiler, Remaining.Where(mutant => mutant.Test is null));
        var left = new ConcurrentQueue<Mutant>(engine.Mutants);
        ForEach(Enumerable.Range(0, options.Jobs), _ =>
        {
            using WorkerProcess worker = engine.NewWorker();
            while (left.TryDequeue(out Mutant? mutant)) Run(mutant, () => engine.Sweep(mutant, worker, options.Seeds));
        });
    }

    private void RunEach(SingleRun single)
    {
        Mutant[] open = Remaining;
        if (open.Any(mutant => mutant.Test is not null)) Console.WriteLine("Running the named tests without a mutant ...");
        ForEach(open.Select(mutant => mutant.Test).OfType<MutantTest>().Distinct().GroupBy(test => test.Project), project =>
            single.TestUnchanged(new MutantTest(project.Key, string.Join('|', project.Select(test => test.Filter)))).RequirePass(project.Key));
        ForEach(open, mutant => Run(mutant, () => single.Run(mutant)));
    }

    private void ForEach<T>(IEnumerable<T> items, Action<T> action)
    {
        try
        {
            Parallel.ForEach(Partitioner.Create(items, EnumerablePartitionerOptions.NoBuffering), new() { MaxDegreeOfParallelism = options.Jobs }, action);
        }
        catch (AggregateException all) when (all.InnerException is MutantException first)
        {
            throw first;
        }
    }

    private void Run(Mutant mutant, Func<Outcome> run)
    {
        long started = Stopwatch.GetTimestamp();
        Outcome outcome = run();
        string found = outcome switch
        {
            { IsStale: true } => "NO LONGER APPLIES",
            { IsFound: false } => "NOT FOUND",
            { Checker: Outcome.FailedTest } => "by a test",
            _ => $"{outcome.Checker}, seed {outcome.Seed}",
        };
        string reason = outcome.Reason.Split('\n')[0];
        lock (_lock)
        {
            _outcomes[Array.IndexOf(mutants, mutant)] = outcome;
            Console.WriteLine($"[{mutants.Length - Remaining.Length,3}/{mutants.Length}] {mutant.Id,-5} {found,-18} "
                + $"{(int)Stopwatch.GetElapsedTime(started).TotalSeconds,3} s  {mutant.Name}  ({(reason.Length <= 160 ? reason : reason[..160] + "...")})");
        }
    }
}
