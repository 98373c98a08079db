using DEngine.Simulation.Checking.Histories;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Scenarios;
using DEngine.Simulation.Scenarios.Language;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Shrinking;

/// <summary>
/// Writes a shrunk run as a scenario that reads from top to bottom. Each line is placed where its event happens. Comments between the lines name the elected
/// leaders, the processes that exited, and the outcomes that clients saw.
/// </summary>
internal sealed class AnnotatedScenarioWriter : IWorldWatcher
{
    private const int LinesMax = 25;
    private const int RemarkWidth = 140;
    private const int ReasonLinesMax = 3;

    private readonly Candidate _candidate;
    private readonly List<(TimeSpan At, string Line)> _annotations = [];
    private readonly HashSet<(int Node, long Term)> _leaders = [];
    private readonly Dictionary<FrameName, TimeSpan> _sent = [];
    private readonly Dictionary<CrashNewLeaderStep, TimeSpan> _leaderCrashTimes = [];
    private readonly HashSet<int> _up = [];
    private bool _isSettled;

    private AnnotatedScenarioWriter(Candidate candidate) => _candidate = candidate;

    /// <summary>Runs the candidate, and returns its annotated scenario.</summary>
    /// <param name="candidate">The shrunk run.</param>
    /// <param name="remark">The comment for the first line.</param>
    /// <param name="run">The result of running the scenario.</param>
    public static string Annotate(Candidate candidate, string remark, out RunResult run)
    {
        var story = new AnnotatedScenarioWriter(candidate);
        Scenario scenario = ScenarioParser.Read("shrunk", ScenarioWriter.Write(candidate.Plan, candidate.Presets, candidate.Script, []))
            .With(candidate.Plan.Machine);
        run = ScenarioRunner.Run(scenario, story).Run;
        return story.Write(remark, run);
    }

    public void OnNode(TimeSpan now, SimulatedNode node, EventKind happened)
    {
        if (node.Node is not null) _up.Add(node.Position);
        else if (_up.Remove(node.Position) && happened != EventKind.Fault) AddAnnotation(now, $"the process of {node.Id} exits");
        if (node.Node is { Raft: { IsLeader: true } raft } && _leaders.Add((node.Position, raft.Term)))
            AddAnnotation(now, $"{node.Id} becomes leader in term {raft.Term}");
    }

    public void OnSent(in SentFrame frame, ReadOnlySpan<byte> bytes) => _sent.TryAdd(frame.Name, frame.At);

    public void OnStep(TimeSpan now, Scenarios.Steps.Step step)
    {
        if (step is CrashNewLeaderStep waiting) _leaderCrashTimes.TryAdd(waiting, now);
    }

    public void OnEnded(TimeSpan now, OperationStep operation, string outcome) =>
        AddAnnotation(now, $"the operation of client c{operation.Client} ends: {Outcomes.Write(Enum.Parse<HistoryEventType>(outcome))}");

    public void OnSettled(TimeSpan now) => _isSettled = true;

    private void AddAnnotation(TimeSpan now, string what)
    {
        if (!_isSettled) _annotations.Add((now, $"# {Clock(now)}: {what}"));
    }

    private string Write(string remark, RunResult run)
    {
        List<string> top = [$"# {remark}", .. DescribeResult(run)];
        top.AddRange(ScenarioWriter.Head(_candidate.Plan));
        top.AddRange(_candidate.PresetsNotEmpty.Select(ScenarioWriter.WritePreset));
        RunScript script = _candidate.Script;
        List<(TimeSpan At, string Line)> lines =
            [.. ScenarioWriter.TriggeredFaultLines(_candidate.Plan, script).Select(w => (WhenOf(w.Frame, w.Leader), w.Line))];
        lines.AddRange(ScenarioWriter.TimedStepLines(_candidate.Plan, script));
        lines.Add((_candidate.Plan.SafetyPhase, ScenarioWriter.Finish(_candidate.Plan)));
        int spare = Math.Max(0, LinesMax - top.Count - lines.Count);
        lines.AddRange(_annotations.TakeLast(spare));
        return string.Join('\n', top.Concat(lines.OrderBy(line => line.At).Select(line => line.Line))) + "\n";
    }

    private TimeSpan WhenOf(FrameName? frame, CrashNewLeaderStep? leader)
    {
        if (frame is { } named) return _sent.GetValueOrDefault(named);
        return leader is null ? TimeSpan.Zero : _leaderCrashTimes.GetValueOrDefault(leader);
    }

    /// <summary>
    /// Formats the time and reason of the failure as wrapped comment lines. A long reason is truncated, because its end only describes the other nodes.
    /// </summary>
    private static IEnumerable<string> DescribeResult(RunResult run)
    {
        string[] words = $"{Clock(run.SimulatedTime)}: {run.Verdict.ToString().ToUpperInvariant()} {run.Reason.Split('\n')[0]}".Split(' ');
        string line = "#";
        int lines = 0;
        foreach (string word in words)
        {
            if (line.Length + word.Length >= RemarkWidth)
            {
                if (++lines == ReasonLinesMax)
                {
                    yield return $"{line} ...";
                    yield break;
                }

                yield return line;
                line = "#";
            }

            line += $" {word}";
        }

        yield return line;
    }

    /// <summary>Formats a time, rounded to a tenth of a millisecond.</summary>
    private static string Clock(TimeSpan now) => Times.Write(TimeSpan.FromMilliseconds(Math.Round(now.TotalMilliseconds, 1)));
}
