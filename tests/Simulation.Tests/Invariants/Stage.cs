using DEngine.Core.Nodes;
using DEngine.Core.Persistence;
using DEngine.Core.Raft;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Behavior;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Scenarios;
using DEngine.Simulation.Scenarios.Language;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Tests.Invariants;

/// <summary>
/// A test fixture for the simulator's checkers: a simulated cluster that a short scenario has brought into a known state. A test then reports
/// behavior that no correct node would show in that state, and asserts that the checker fails.
/// </summary>
internal sealed class Stage
{
    public static readonly NodeId N1 = new(1);
    public static readonly NodeId N2 = new(2);
    public static readonly NodeId N3 = new(3);

    private readonly ScenarioRun _run;
    private string _text;

    /// <param name="lines">The scenario's lines, separated by ';'. Before they run, n1 is elected in term 1, and all nodes commit entry 1.</param>
    /// <param name="settings">The scenario's settings.</param>
    /// <param name="election">How n1 is elected. The usual way makes clocks jump.</param>
    public Stage(string lines = "", string settings = "", string election = "elect n1")
    {
        _text = $"{settings}; {election}; wait 50ms; {lines}";
        Scenario scenario = Parse();
        _run = new ScenarioRun(scenario, watcher: null);
        _run.Do();
        (World, Plan) = (_run.World, scenario.Plan);
    }

    public SimulatedWorld World { get; }

    public RunPlan Plan { get; }

    public RaftOptions Options => Plan.Node.Raft;

    public SimulatedNode this[int number] => World.Nodes[number - 1];

    /// <summary>Asserts that the action makes a checker fail, with a message that begins with the checker's tag and contains the reason.</summary>
    public static void AssertViolation(string tag, string reason, Action wrong) =>
        AssertViolation(tag, reason, Assert.Throws<ViolationException>(wrong).Message);

    /// <summary>Asserts the tag and the reason for a checker that returns its finding instead of throwing it.</summary>
    public static void AssertViolation(string tag, string reason, string? found)
    {
        Assert.StartsWith(tag, found, StringComparison.Ordinal);
        Assert.Contains(reason, found, StringComparison.Ordinal);
    }

    /// <summary>Runs a check against a short deadline. Returns what the cluster has failed to do, or null.</summary>
    public static string? Missed(SimulatedWorld world, RunPlan plan, Action<RecoveryDeadline> check)
    {
        Exception? thrown = Record.Exception(() => check(new RecoveryDeadline(world, plan, Ms(5000))));
        return thrown is null ? null : Assert.IsType<StuckException>(thrown).Message;
    }

    /// <inheritdoc cref="Missed(SimulatedWorld, RunPlan, Action{RecoveryDeadline})"/>
    public string? Missed(Action<SimulatedWorld, RunPlan, RecoveryDeadline> check) => Missed(World, Plan, deadline => check(World, Plan, deadline));

    /// <summary>Returns what is still pending after a short deadline, or null.</summary>
    public string? Pending(Func<SimulatedWorld, RunPlan, string?> find) => Missed(World, Plan, deadline => deadline.Await(() => find(World, Plan)));

    public static TimeSpan Ms(double count) => TimeSpan.FromMilliseconds(count);

    public static string Puts(int count, int bytes, string? key = null) =>
        string.Join("; ", Enumerable.Range(1, count).Select(number => $"c0 put {key ?? $"k{number}"} {number} length {bytes} via n1; until c0 ok"));

    public static byte[] Frame<TMessage>(in TMessage message, in Attachment attachment = default)
        where TMessage : struct, IPeerMessage<TMessage>
    {
        var frame = new FrameBuffer();
        MessageEncoder.Write(frame, message, attachment);
        return frame.WrittenSpan.ToArray();
    }

    public static Entry EntryAt(long term, long index, EntryKind kind = EntryKind.Noop, int bytes = 0) =>
        new(new LogPosition(term, index), kind, new byte[bytes]);

    public static PersistBatch BatchOf(params Entry[] entries)
    {
        var batch = new PersistBatch { Ticket = 1 };
        foreach (Entry entry in entries) batch.Add(entry);
        return batch;
    }

    /// <summary>Continues the scenario with more lines, which are separated by ';'.</summary>
    public void Then(string lines)
    {
        // The whole text is parsed again, because the parser makes each written value unique only within one text.
        int done = Parse().Statements.Count;
        _text += $"; {lines}";
        Parse().Statements[done..].ForEach(_run.Execute);
    }

    public Node Node(int number) => this[number].Node!;

    public RaftNode Raft(int number) => Node(number).Raft;

    public ReadIndexChecker ReadIndexes(int number) => new(Node(number), () => World.States.Last, World.States.Contains);

    /// <summary>Returns a valid frame from the given node.</summary>
    public ReceivedFrame From<TMessage>(int number, in TMessage message)
        where TMessage : struct, IPeerMessage<TMessage> => new(this[number].Id, Frame(message), Raft(number).Stamp, IsValid: true);

    private Scenario Parse() => ScenarioParser.Read("stage", _text.Replace(';', '\n'));
}
