using DEngine.Simulation.Scenarios;
using DEngine.Simulation.Scenarios.Steps;

namespace DEngine.Simulation.Shrinking;

/// <summary>
/// One element that the shrinker can remove from a run: a step, a frame's fate, or a crash that is triggered by a new leader. Exactly one of the three
/// properties is set.
/// </summary>
internal sealed record Decision
{
    public TimedStep? Timed { get; init; }

    public (FrameName Frame, FrameFate Fate)? Framed { get; init; }

    public CrashNewLeaderStep? NewLeaderCrash { get; init; }

    public bool IsOperation => Timed is { Step: OperationStep };

    /// <summary>The category of the decision. The shrinker tries to remove all decisions of a category together.</summary>
    public string Category => Timed is { } timed ? timed.Step.GetType().Name : Framed is { } framed ? framed.Fate.Kind.ToString() : nameof(CrashNewLeaderStep);

    /// <summary>Splits a script into decisions.</summary>
    public static List<Decision> Of(RunScript script) =>
    [
        .. script.Fates.OrderBy(f => (f.Key.Term, f.Key.From, f.Key.To, f.Key.Kind, f.Key.Ordinal)).Select(f => new Decision { Framed = (f.Key, f.Value) }),
        .. script.NewLeaders.Select(w => new Decision { NewLeaderCrash = w }),
        .. script.Steps.Select(t => new Decision { Timed = t }),
    ];

    /// <summary>Builds a script from decisions.</summary>
    public static RunScript Join(IEnumerable<Decision> decisions)
    {
        var script = new RunScript();
        foreach (Decision decision in decisions)
        {
            if (decision.Timed is { } timed) script.Steps.Add(timed);
            else if (decision.Framed is { } framed) script.Fates.Add(framed.Frame, framed.Fate);
            else script.NewLeaders.Add(decision.NewLeaderCrash!);
        }

        return script;
    }
}
