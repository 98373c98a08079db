using DEngine.Core.Raft;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Checking.Histories;
using DEngine.Simulation.Scenarios.Conditions;
using DEngine.Simulation.Scenarios.Language;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Scenarios;

/// <summary>
/// Writes a trace for scenario authors, with one line for each step, operation, and change of a role, log or commit index. Frames are omitted.
/// </summary>
internal sealed class TraceWriter(TextWriter output) : IWorldWatcher
{
    private readonly Dictionary<int, Seen> _seen = [];

    /// <summary>
    /// Whether client operations are shown. Clients keep retrying until a stuck run ends, so their operations would hide what the nodes did last.
    /// </summary>
    public bool ShowsClients { get; init; } = true;

    public void OnStep(TimeSpan now, Step step)
    {
        if (ShowsClients || step is not (OperationStep or ThreadReadStep)) Write(now, $"> {StepWriter.Write(step)}");
    }

    public void OnNode(TimeSpan now, SimulatedNode node, EventKind happened)
    {
        Seen before = _seen.GetValueOrDefault(node.Position, Seen.Down);
        Seen after = Seen.Of(node);
        if (after == before) return;
        _seen[node.Position] = after;
        if (after.Role is not { } role)
        {
            Write(now, $"{node.Id} is down");
            return;
        }

        if (before.Role != after.Role || before.Term != after.Term) Write(now, $"{node.Id} is {role} of term {after.Term}");
        if (before.Last != after.Last) Write(now, $"{node.Id} has log {TermRuns.Write(LogCondition.Read(node.Node!))}");
        if (before.Commit != after.Commit) Write(now, $"{node.Id} has commit {after.Commit}");
    }

    public void OnBegun(TimeSpan now, OperationStep operation)
    {
        if (ShowsClients) Write(now, $"begins {StepWriter.Write(operation)}");
    }

    public void OnEnded(TimeSpan now, OperationStep operation, string outcome)
    {
        if (ShowsClients) Write(now, $"ends {StepWriter.Write(operation)}: {Outcomes.Write(Enum.Parse<HistoryEventType>(outcome))}");
    }

    public void OnSettled(TimeSpan now) => Write(now, "the faults end");

    private void Write(TimeSpan now, string what) => output.WriteLine($"{Times.Write(now),12} {what}");

    private readonly record struct Seen(Role? Role, long Term, LogPosition Last, long Commit)
    {
        public static Seen Down => default;

        public static Seen Of(SimulatedNode node) => node.Node is { } running
            ? new Seen(running.Raft.Role, running.Raft.Term, running.Raft.Log.Last, running.Raft.CommitIndex)
            : Down;
    }
}
