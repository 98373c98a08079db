namespace DEngine.Core.Tests.Search;

/// <summary>Runs one seed of the search, and shrinks its failure.</summary>
internal static class RaftSearch
{
    public const int Steps = 200;

    /// <param name="seed">Decides the plan and the steps.</param>
    /// <param name="reached">The rare states that a passing run has reached.</param>
    /// <returns>The failure with the inputs that remain after shrinking, or null if all properties hold.</returns>
    public static string? Run(ulong seed, out RareStates reached)
    {
        (var plan, List<Step> steps) = (new SearchPlan(seed), new(Steps));
        BareCluster? cluster = null;
        Exception? first = Record.Exception(() => Generate(cluster = new BareCluster(plan, story: null), steps));
        reached = cluster?.Reached ?? RareStates.None;
        if (first is null) return null;
        steps = Shrink(plan, steps, KindOf(first));
        List<string> story = [];
        Exception failure = Replay(plan, steps, story)!;
        string detail = failure is PropertyException ? failure.Message : failure.ToString();
        return $"Seed {seed} fails after {steps.Count} steps: {detail}\n{plan}\n  {string.Join("\n  ", story)}\nRepeat it: make search SEED={seed} RUNS=1";
    }

    /// <summary>Generates and runs steps, counting only those with an effect. A step is recorded before it runs, because it may fail.</summary>
    private static void Generate(BareCluster cluster, List<Step> steps)
    {
        var adversary = new Adversary(cluster);
        while (steps.Count < Steps)
        {
            steps.Add(adversary.Next());
            if (!cluster.Do(steps[^1])) steps.RemoveAt(steps.Count - 1);
        }

        Liveness.Check(cluster);
    }

    /// <summary>Replays the steps and returns the failure. A violated node invariant or any other exception counts as one too.</summary>
    private static Exception? Replay(SearchPlan plan, List<Step> steps, List<string>? story = null) => Record.Exception(() =>
    {
        var cluster = new BareCluster(plan, story);
        foreach (Step step in steps) cluster.Do(step);
        Liveness.Check(cluster);
    });

    private static string KindOf(Exception failure) =>
        failure is PropertyException ? failure.Message.Split(':')[0] : $"{failure.GetType()} {failure.TargetSite}";

    /// <summary>Removes ever shorter ranges of steps and simplifies the rest, as long as the run fails in the same way.</summary>
    private static List<Step> Shrink(SearchPlan plan, List<Step> steps, string kind)
    {
        bool KeepIfStillFailing(List<Step> tried)
        {
            if (Replay(plan, tried) is not { } failure || KindOf(failure) != kind) return false;
            steps = tried;
            return true;
        }

        for (int before = int.MaxValue; steps.Count < before;)
        {
            before = steps.Count;
            for (int length = 32; length > 0; length /= 2)
            {
                for (int first = steps.Count - length; first >= 0; first = Math.Min(first - 1, steps.Count - length))
                    KeepIfStillFailing([.. steps[..first], .. steps[(first + length)..]]);
            }

            for (int i = 0; i < steps.Count; i++)
            {
                while (steps[i].Choice > 0 && KeepIfStillFailing([.. steps[..i], steps[i] with { Choice = steps[i].Choice - 1 }, .. steps[(i + 1)..]]))
                    continue;
            }
        }

        return steps;
    }
}
