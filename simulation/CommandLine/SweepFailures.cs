using DEngine.Simulation.Plans;
using DEngine.Simulation.Reporting;
using DEngine.Simulation.Runs;

namespace DEngine.Simulation.CommandLine;

/// <summary>Groups the failures of a sweep by cause, and reports them. The groups, and the seeds in each, are ordered by seed.</summary>
internal sealed class SweepFailures(IEnumerable<SeedOutcome> failures)
{
    /// <summary>The number of causes to explain in detail. Explaining a cause runs its first seed again.</summary>
    private const int CausesExplained = 3;

    /// <summary>The number of replay commands for each cause. Further seeds are listed on one line.</summary>
    private const int CommandsShown = 10;

    private readonly IGrouping<string, SeedOutcome>[] _causes = [.. failures.OrderBy(failed => failed.Seed).GroupBy(failed => failed.Failure!.Cause)];

    /// <summary>The path of this program, in a form that can be pasted into a shell in the current directory.</summary>
    public static string Program
    {
        get
        {
            string path = Path.Combine(AppContext.BaseDirectory, "dengine-sim");
            string relative = Path.GetRelativePath(Environment.CurrentDirectory, path);
            if (!relative.StartsWith("..", StringComparison.Ordinal)) path = Path.Combine(".", relative);
            return path.Contains(' ', StringComparison.Ordinal) ? $"\"{path}\"" : path;
        }
    }

    /// <summary>Writes the details of the first causes, and shrinks the first one. A seed that was aborted is not run again.</summary>
    public void Explain(TextWriter output, int shrinkSeconds, int timeoutSeconds)
    {
        IEnumerable<SeedOutcome> examples = _causes.Select(cause => cause.First()).Where(first => first.Verdict is not null);
        foreach ((int place, SeedOutcome failed) in examples.Take(CausesExplained).Index())
        {
            output.WriteLine($"\n{failed.Failure!.Text}");
            RunPlan plan = RunPlan.Draw(failed.Seed);
            FailureReport.Write(output, plan, Simulator.Run(plan));
            if (place > 0) continue;

            // Shrinking tries new runs, and one of those may never end.
            int limit = int.CreateSaturating((long)shrinkSeconds + timeoutSeconds);
            bool hasEnded = BoundedWait.TryRun(() => Shrink(plan, shrinkSeconds), limit, out string? shrunk, CancellationToken.None);
            output.Write(hasEnded ? shrunk : "  the failure was not shrunk, because one of the smaller runs did not end\n");
        }
    }

    /// <summary>Writes each cause, with the reason of its first seed and the commands that replay its seeds.</summary>
    public void WriteCauses(TextWriter output)
    {
        if (_causes.Length == 0) return;
        output.WriteLine("\nfailures by cause:");
        foreach (IGrouping<string, SeedOutcome> cause in _causes)
        {
            int count = cause.Count();
            output.WriteLine($"{cause.Key}: {count} {(count == 1 ? "seed" : "seeds")}");
            output.WriteLine(cause.First().Failure!.Text.Split('\n')[1]);
            foreach (SeedOutcome failed in cause.Take(CommandsShown)) output.WriteLine($"    {Program} run --seed {failed.Seed}");
            if (count > CommandsShown) output.WriteLine($"    and seeds {string.Join(", ", cause.Skip(CommandsShown).Select(failed => failed.Seed))}");
        }

        output.WriteLine();
    }

    private static string Shrink(RunPlan plan, int seconds)
    {
        using var text = new StringWriter();
        FailureShrinker.Write(text, plan, seconds);
        return text.ToString();
    }
}
