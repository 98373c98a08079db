using DEngine.Core.Raft;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Scenarios.Conditions;
using DEngine.Simulation.Scenarios.Effects;
using DEngine.Simulation.Scenarios.Language;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Scenarios;

/// <summary>
/// Runs a scenario line by line. As in any run, every invariant is checked after every event, and the clients' history is checked at the end.
/// </summary>
internal static class ScenarioRunner
{
    /// <summary>Parses and runs a scenario.</summary>
    /// <param name="name">The scenario's name in messages, normally its file name.</param>
    /// <param name="text">The scenario, in the syntax that simulation/scenarios.md describes.</param>
    /// <param name="trace">The writer that receives one line for each event, or null for no trace.</param>
    /// <exception cref="FormatException">
    /// The text is not a valid scenario, or needs an application's state machine. The message names the file and the line.
    /// </exception>
    public static ScenarioResult Run(string name, string text, TextWriter? trace = null)
    {
        try
        {
            return Run(ApplicationMachine.ReadWithout(name, text), trace is null ? null : new TraceWriter(trace));
        }
        catch (ScenarioSyntaxException wrong)
        {
            throw new FormatException(wrong.Message, wrong);
        }
    }

    internal static ScenarioResult Run(Scenario scenario, IWorldWatcher? watcher)
    {
        using IDisposable? instances = scenario.Plan.Machine?.Instances;
        var run = new ScenarioRun(scenario, watcher);
        Ending ending = Ending.Passed;
        int line = 0;
        string problem = "";
        Exception? cause = null;
        try
        {
            ending = run.Do();
        }
        catch (ViolationException violation)
        {
            (ending, line, cause) = (new Ending(RunVerdict.Violation, violation.Message), run.Line, violation.InnerException);
        }
        catch (InvariantViolationException broken)
        {
            (ending, line) = (new Ending(RunVerdict.Violation, $"INV {broken.Message}"), run.Line);
        }
        catch (UnmetException unmet)
        {
            (line, problem) = (unmet.Line, unmet.Message);
        }

        SimulatedWorld world = run.World;
        var result = new RunResult(
            scenario.Plan.Seed,
            ending.Verdict,
            ending.Reason,
            world.TraceHash,
            world.Queue.Now,
            world.Events,
            world.Operations,
            world.FaultCount,
            world.History)
        {
            Cause = cause,
        };
        if (problem.Length == 0 && IsExpected(scenario.ExpectedResult, result) && run.Effects.FindMissed() is { } missed) (line, problem) = missed;
        bool isRight = problem.Length == 0 && IsExpected(scenario.ExpectedResult, result);
        if (!isRight && problem.Length == 0 && scenario.ExpectedResult is { } expected)
            problem = $"expected the verdict '{expected}', but got: {result.Describe()}";
        return new ScenarioResult(scenario.Name, isRight, result, isRight ? 0 : line, problem);
    }

    private static bool IsExpected(string? expected, RunResult result)
    {
        if (expected is null) return result.Verdict == RunVerdict.Passed;
        string[] words = expected.Split(' ');
        bool isKind = string.Equals(words[0], result.Verdict.ToString(), StringComparison.OrdinalIgnoreCase);
        return isKind && (words.Length == 1 || result.Tag == words[1]);
    }
}

/// <summary>A scenario's line does not hold.</summary>
internal sealed class UnmetException(int line, string message) : Exception(message)
{
    public int Line { get; } = line;
}

/// <summary>The execution of one scenario.</summary>
internal sealed class ScenarioRun
{
    private readonly Scenario _scenario;
    private readonly Scene _scene;
    private readonly List<NeverStatement> _never = [];
    private TimeSpan _checkedAt;

    public ScenarioRun(Scenario scenario, IWorldWatcher? watcher)
    {
        _scenario = scenario;
        var tally = new ScenarioTally(watcher);
        World = new SimulatedWorld(scenario.Plan, scenario.Script) { Watcher = tally };
        _scene = new Scene(World, tally);
        Effects = new EffectChecker(scenario, World, tally);
    }

    public EffectChecker Effects { get; }

    public SimulatedWorld World { get; }

    /// <summary>The number of the line that is being executed.</summary>
    public int Line { get; private set; }

    /// <summary>Executes all statements, and returns how the run ended.</summary>
    public Ending Do()
    {
        foreach (Preset preset in _scenario.Presets) World.Nodes[preset.Node].Preset(preset.Terms, preset.HardState);
        World.Begin(_scenario.DownAtFirst);
        RunFor(TimeSpan.Zero);
        bool hasFinished = false;
        foreach (Statement statement in _scenario.Statements)
        {
            Line = statement.Line;
            if (statement is FinishStatement finish)
            {
                hasFinished = true;
                if (finish.At is { } end) RunFor(end - World.Queue.Now);
                foreach ((int node, FinalState left) in finish.Left) World.LeaveAs(node, left);
                Effects.OnFinish();
                Ending ending = Phases.Finish(World, _scenario.Plan);
                if (ending.Verdict != RunVerdict.Passed) return ending;
                continue;
            }

            if (statement.At is { } at) RunTo(at);
            Execute(statement);
        }

        return hasFinished ? Ending.Passed : Ending.StuckIf(Phases.CheckHistory(World));
    }

    /// <summary>Executes one statement. A test may call this after <see cref="Do"/>, to continue the scenario.</summary>
    public void Execute(Statement statement)
    {
        switch (statement)
        {
            case DoStatement act:
                Effects.Perform(Line, act.Step);
                break;
            case WaitStatement wait:
                RunFor(wait.Duration);
                break;
            case CampaignStatement campaign:
                Effects.Reject(Line, Obstacles.FindForCampaign(World.Nodes[campaign.Node]));
                Campaign(campaign.Node);
                break;
            case ElectStatement elect:
                Effects.Reject(Line, Obstacles.FindForElection(World.Nodes[elect.Node]));
                Elect(elect);
                break;
            case UntilStatement until:
                Await(until.Condition, until.Within);
                break;
            case ExpectStatement expect:
                if (!expect.Condition.Holds(_scene)) throw new UnmetException(Line, $"expected {expect.Condition.Text}; {expect.Condition.Actual(_scene)}");
                break;
            case NeverStatement never:
                _never.Add(never);
                TimeSpan since = World.Queue.Now;
                Effects.Await(Line, () => _checkedAt > since, "nothing happens between it and 'finish' or the end; add a 'wait'");
                CheckNever();
                break;
            case CountStatement:
                _scene.Tally.Reset();
                break;
            default:
                throw new InvalidOperationException($"unknown statement {statement}");
        }
    }

    /// <summary>
    /// Makes a node win an election. The other nodes' clocks are advanced first, because a node votes for no other candidate while it has recently heard from a
    /// leader.
    /// </summary>
    private void Elect(ElectStatement elect)
    {
        // Also wait for connections to settle, because a node that has just started does not know yet which incarnation of a peer is the current one.
        if (World.Dials.SettledAt is var settled && settled > World.Queue.Now) RunFor(settled - World.Queue.Now);
        RaftOptions raft = _scenario.Plan.Node.Raft;
        foreach (SimulatedNode other in World.Nodes)
        {
            if (other.Position != elect.Node && other.Node is { Raft.IsLeader: false })
                World.Perform(new ClockJumpStep(other.Position, raft.ElectionTimeoutMin - new TimeSpan(1)));
        }

        // The first attempt may do no more than inform the node of a later term.
        var leads = new LeaderCondition($"n{elect.Node + 1} leads", elect.Node);
        for (int attempt = 0; attempt < 3 && !leads.Holds(_scene); attempt++)
        {
            long term = TermOf(elect.Node);
            Campaign(elect.Node);
            bool IsDecided() => CheckNever() || leads.Holds(_scene) || (TermOf(elect.Node) > term && World.Nodes[elect.Node].Node?.Raft.Role == Role.Follower);
            World.RunUntil(World.Queue.Now + (raft.ElectionTimeoutMin / 4), IsDecided);
        }

        if (!leads.Holds(_scene)) throw new UnmetException(Line, $"the election did not result in '{leads.Text}'; {leads.Actual(_scene)}");
    }

    private long TermOf(int node) => World.Nodes[node].Node?.Raft.Term ?? 0;

    private void Campaign(int node) => World.Perform(new ClockJumpStep(node, _scenario.Plan.Node.Raft.ElectionTimeoutMax));

    private void Await(Condition condition, TimeSpan within)
    {
        if (condition.Holds(_scene)) return;
        bool held = World.RunUntil(World.Queue.Now + within, () =>
        {
            CheckNever();
            return condition.Holds(_scene);
        });
        if (!held) throw new UnmetException(Line, $"timed out after {Times.Write(within)} waiting until {condition.Text}; {condition.Actual(_scene)}");
    }

    private void RunTo(TimeSpan instant)
    {
        if (instant < World.Queue.Now) throw new UnmetException(Line, $"this line's time has passed: it is already {Times.Write(World.Queue.Now)}");
        if (instant == World.Queue.Now) return;
        RunFor(instant - World.Queue.Now - new TimeSpan(1));
        World.AdvanceTo(instant);
    }

    private void RunFor(TimeSpan time) => World.RunUntil(World.Queue.Now + time, _never.Count == 0 ? null : () => CheckNever());

    private bool CheckNever()
    {
        _checkedAt = World.Queue.Now;
        foreach (NeverStatement never in _never)
        {
            if (never.Condition.Holds(_scene))
                throw new UnmetException(never.Line, $"'{never.Condition.Text}' must never be true, but it was true at {Times.Write(World.Queue.Now)}");
        }

        return false;
    }
}
