using System.Collections.Concurrent;

namespace DEngine.Mutants.Bank;

/// <summary>Tries mutants of the bank: together behind switches if they are many, and the rest one at a time.</summary>
/// <param name="root">Of the tree.</param>
/// <param name="mutants">They apply.</param>
/// <param name="options">What one may cost.</param>
/// <param name="copyDirectory">Null: a temporary one.</param>
/// <param name="kept">What an earlier run has found, and where this one keeps its outcomes; null: nowhere.</param>
internal sealed class BankRun(string root, Mutant[] mutants, TrialOptions options, string? copyDirectory, KeptOutcomes? kept)
{
    private readonly Outcome?[] _outcomes = [.. mutants.Select(mutant => kept?.Find(mutant))];
    private readonly Lock _lock = new();

    /// <summary>Seeds that the unchanged tree is given.</summary>
    private readonly HashSet<long> _passed = [];

    private Mutant[] Open => [.. mutants.Where((_, i) => _outcomes[i] is null)];

    /// <returns>In the order of the mutants.</returns>
    /// <exception cref="MutantException">The unchanged tree does not compile, or fails a seed.</exception>
    public Outcome[] Run()
    {
        if (options.ScenarioDirectory is null && SwitchedBank.IsWorthIt(root, Open))
        {
            SwitchedBank.Run(root, Open, options, copyDirectory, OnOutcome);
            _passed.UnionWith(Enumerable.Range(1, options.Seeds).Select(seed => (long)seed));
        }

        if (Open.Length > 0) TryEach(Open);
        return [.. _outcomes.OfType<Outcome>()];
    }

    private void TryEach(Mutant[] open)
    {
        Console.WriteLine("Building a copy of the tree ...");
        using var copy = new WorkingCopy(root, copyDirectory);
        var trial = new Trial(copy, options, open);
        foreach (IGrouping<string, MutantTest> project in open.Select(mutant => mutant.Test).OfType<MutantTest>().Distinct().GroupBy(test => test.Project))
            trial.TestUnchanged(new MutantTest(project.Key, string.Join('|', project.Select(test => test.Filter)))).RequirePass(project.Key);
        int sideBySide = Math.Min(options.Jobs, open.Length);
        Parallel.ForEach(
            Partitioner.Create(open, EnumerablePartitionerOptions.NoBuffering), new ParallelOptions { MaxDegreeOfParallelism = sideBySide },
            mutant =>
            {
                Outcome outcome = trial.Run(mutant, Math.Max(1, options.Jobs / sideBySide));
                bool isUntried;
                lock (_lock) isUntried = outcome.Seed > 0 && _passed.Add(outcome.Seed);
                if (isUntried) trial.SweepUnchanged(outcome.Seed, outcome.Seed, 1).RequirePass($"seed {outcome.Seed}");
                OnOutcome(mutant, outcome);
            });
    }

    private void OnOutcome(Mutant mutant, Outcome outcome)
    {
        lock (_lock)
        {
            _outcomes[Array.IndexOf(mutants, mutant)] = outcome;
            kept?.Keep(mutant, outcome);
            Console.WriteLine(Line(mutants.Length - Open.Length, mutants.Length, mutant, outcome));
        }
    }

    private static string Line(int number, int count, Mutant mutant, Outcome outcome)
    {
        string found = (outcome.IsFound, outcome.Checker) switch
        {
            (_, Outcome.NotTried) => "CANNOT BE TRIED      ",
            (true, Outcome.FailedTest) => "by a test            ",
            (true, _) => FormattableString.Invariant($"{outcome.Checker,-9} {outcome.Seed,5} seeds"),
            _ => $"NOT FOUND {outcome.Checker,11}",
        };
        string took = outcome.Seconds > 0 ? FormattableString.Invariant($"{outcome.Seconds:F0} s") : "";
        return FormattableString.Invariant($"[{number,3}/{count}] {mutant.Id,-5} {found} {took,7}  {mutant.Name}  ({Short(outcome.Reason)})");
    }

    private static string Short(string reason) => reason.Length <= 140 ? reason : reason[..140] + "...";
}
