using DEngine.Core.Nodes;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.World.Nodes;

/// <summary>
/// What a host does before it stops the event loop: it flushes the archive, lets the state machines log a last hash or write a snapshot, and flushes the
/// archive again. Each stage has a time limit.
/// </summary>
/// <param name="node">The node that is about to stop.</param>
/// <param name="stageMax">The time limit of one stage.</param>
/// <param name="lastRestorableIndex">Returns the last revision that the archive can really restore.</param>
internal sealed class HostStop(Node node, TimeSpan stageMax, Func<long> lastRestorableIndex)
{
    private readonly Queue<Stage> _stages = new(node.Machines is null ? [Stage.Flush] : [Stage.Flush, Stage.Prepare, Stage.Flush]);
    private (TimeSpan At, long AppliedIndex, long Failures)? _begun;

    private enum Stage
    {
        Flush,
        Prepare,
    }

    /// <summary>The longest time that all stages take together.</summary>
    public TimeSpan Longest => stageMax * 3;

    /// <summary>Advances as far as possible. Call it between passes.</summary>
    /// <returns>True if the event loop may stop.</returns>
    public bool Step(TimeSpan now)
    {
        for (; _stages.TryPeek(out Stage stage); _stages.Dequeue())
        {
            (TimeSpan at, long applied, long failures) = _begun ??= (now, node.AppliedIndex, node.Archive?.Writer.Failures ?? 0);
            if (now - at < stageMax && !(stage == Stage.Flush ? Flush(applied, failures, now) : node.Machines!.PrepareStop(now))) return false;
            _begun = null;
        }

        return true;
    }

    /// <summary>Flushes the archive, and checks that a leader whose jobs succeed does not stop waiting before the archive has what it had applied.</summary>
    private bool Flush(long applied, long failures, TimeSpan now)
    {
        if (node.Archive is not { Writer: var writer } || writer.Failures != failures) return true;
        if (writer.FlushBeforeStop(applied, now)) return false;
        bool isArchiving = node.Raft.IsLeader && node.AppliedIndex >= node.Raft.TermStartIndex && writer.IsResponsible;
        return !isArchiving || lastRestorableIndex() >= applied
            ? true
            : throw new ViolationException($"STOP {node.Id} leads and has applied entry {applied}, but stops with the archive at {lastRestorableIndex()}");
    }
}
