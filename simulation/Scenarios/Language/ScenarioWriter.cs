using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;

namespace DEngine.Simulation.Scenarios.Language;

/// <summary>Writes a plan and its script as a scenario that replays the run.</summary>
internal static class ScenarioWriter
{
    private const int SettingsPerLine = 4;

    /// <param name="plan">The plan of the run.</param>
    /// <param name="presets">The initial contents of the disks.</param>
    /// <param name="script">The steps of the run.</param>
    /// <param name="remarks">Comment lines to put at the top.</param>
    public static string Write(RunPlan plan, IReadOnlyList<Preset> presets, RunScript script, IEnumerable<string> remarks)
    {
        IEnumerable<string> lines = remarks.Select(remark => $"# {remark}")
            .Concat(Head(plan))
            .Concat(presets.Where(p => p.Terms.Count > 0 || p.HardState != default).Select(WritePreset))
            .Concat(TriggeredFaultLines(plan, script).Select(waiting => waiting.Line))
            .Concat(TimedStepLines(plan, script).Select(timed => timed.Line));
        return string.Join('\n', lines.Append(Finish(plan))) + "\n";
    }

    /// <summary>Returns the lines with the non-default settings, several on each line, followed by the line that marks a recorded run.</summary>
    public static IEnumerable<string> Head(RunPlan plan)
    {
        RunPlan plain = PlainPlan.Create();
        IEnumerable<string> settings = PlanSetting.All.Where(s => s.Write(plan) != s.Write(plain)).Select(s => $"{s.Name} {s.Write(plan)}");
        return settings.Chunk(SettingsPerLine).Select(some => string.Join(", ", some)).Append("recorded");
    }

    /// <summary>
    /// Returns the lines for the faults that are triggered by a frame or a new leader, in a fixed order. The position of such a line in the scenario does not
    /// matter.
    /// </summary>
    public static IEnumerable<(FrameName? Frame, CrashNewLeaderStep? Leader, string Line)> TriggeredFaultLines(RunPlan plan, RunScript script)
    {
        foreach ((FrameName frame, FrameFate fate) in script.Fates.OrderBy(f => (f.Key.Term, f.Key.From, f.Key.To, f.Key.Kind, f.Key.Ordinal)))
            yield return (frame, null, StepWriter.Write(frame, fate, plan.NodeCount));
        foreach (CrashNewLeaderStep waiting in script.NewLeaders) yield return (null, waiting, StepWriter.Write(waiting));
    }

    /// <summary>Returns the lines for the steps, in order. An operation's number is written only if it is not the next number of its client.</summary>
    public static IEnumerable<(TimeSpan At, string Line)> TimedStepLines(RunPlan plan, RunScript script)
    {
        var numbers = new Dictionary<int, long>();
        foreach ((TimeSpan at, Step step) in script.Steps)
        {
            string words = StepWriter.Write(step, plan.NodeCount);
            if (step is OperationStep operation)
            {
                bool isNext = operation.Number == numbers.GetValueOrDefault(operation.Client) + 1;
                numbers[operation.Client] = operation.Number;
                if (isNext) words = $"c{operation.Client}{words[words.IndexOf(' ', StringComparison.Ordinal)..]}";
            }

            yield return (at, $"at {Times.Write(at)} {words}");
        }
    }

    /// <summary>Returns the <c>finish</c> line that ends the scenario.</summary>
    public static string Finish(RunPlan plan)
    {
        IEnumerable<string> left = plan.FinalState
            .Select((aftermath, node) => (aftermath, node))
            .Where(a => a.aftermath != FinalState.Whole)
            .Select(a => $" leaving n{a.node + 1} {a.aftermath}");
        return $"at {Times.Write(plan.SafetyPhase)} finish{string.Concat(left)}";
    }

    public static string WritePreset(Preset preset)
    {
        string vote = preset.HardState.VotedFor.IsNone ? "" : $" voted for n{preset.HardState.VotedFor.Value}";
        string log = preset.Terms.Count == 0 ? "" : $" log {TermRuns.Write(preset.Terms)}";
        return $"preset n{preset.Node + 1} term {preset.HardState.Term}{vote}{log}";
    }
}
