using DEngine.Core.Nodes;
using DEngine.Simulation.Plans;

namespace DEngine.Simulation.Invariants;

/// <summary>
/// Checks that a node's event loop does not spin (S4). A node must not run consecutive passes (loop iterations) with no input, no work and an expired
/// deadline. An idle cluster must run few passes and send few frames.
/// </summary>
internal sealed class PassChecker(RunPlan plan)
{
    /// <summary>
    /// The allowance for what an idle node does in addition to heartbeats: digest comparisons, elections of nodes that cannot win, and requests to peers that
    /// do not respond.
    /// </summary>
    private const int IdleAllowance = 40;

    private readonly State[] _states = new State[plan.NodeCount];

    /// <summary>Records that a node has received an input.</summary>
    public void OnInput(int position) => _states[position].HasInput = true;

    /// <summary>Records that a node has produced an output.</summary>
    public void OnEffect(int position) => _states[position].HasEffect = true;

    public void OnFrame(int position) => _states[position].Frames++;

    /// <summary>Resets the count of idle passes when a process starts, because the last pass of the previous incarnation does not count for this one.</summary>
    public void OnStarted(int position) => _states[position].IdleInARow = 0;

    /// <summary>Checks a node at the end of a pass.</summary>
    /// <param name="position">The node's position.</param>
    /// <param name="node">The node, in its state after the pass.</param>
    /// <param name="appliedBefore">The node's applied index before the pass.</param>
    /// <param name="now">The time of the pass, by the node's clock.</param>
    public void OnPass(int position, Node node, long appliedBefore, TimeSpan now)
    {
        ref State state = ref _states[position];
        state.Passes++;
        bool isIdle = !state.HasInput && !state.HasEffect && node.AppliedIndex == appliedBefore && node.Machines?.NextToCatchUp is null
            && node.WaitingOperations >= state.WaitingOperations;
        state.WaitingOperations = node.WaitingOperations;
        state.IdleInARow = isIdle && node.NextDeadline <= now ? state.IdleInARow + 1 : 0;
        state.HasInput = state.HasEffect = false;
        if (state.IdleInARow > 1)
            throw new ViolationException($"SPIN {node.Id} repeatedly runs passes with nothing to do: its deadline {node.NextDeadline} has passed at {now}");
    }

    /// <summary>Resets the counts at the start of a period in which the cluster is idle and has no faults.</summary>
    public void OnIdlePeriodStarted()
    {
        foreach (ref State state in _states.AsSpan()) state.Passes = state.Frames = 0;
    }

    /// <summary>Looks for a node that was too busy during the idle period, which has lasted for <paramref name="time"/>.</summary>
    /// <returns>A description of a node that sent too many frames or ran too many passes, or an empty string if there is none.</returns>
    public string FindBusy(TimeSpan time)
    {
        double beats = 1 + (time / plan.Node.Raft.HeartbeatInterval) + (time / plan.Node.DigestInterval);
        long framesMax = (long)(beats * plan.NodeCount * 12) + (IdleAllowance * plan.NodeCount);
        long passesMax = framesMax * 2;
        for (int i = 0; i < _states.Length; i++)
        {
            if (_states[i].Frames > framesMax)
                return $"REST n{i + 1} has sent {_states[i].Frames} frames in {time.TotalSeconds:F3} s of idle time; the limit is {framesMax}";
            if (_states[i].Passes > passesMax)
                return $"REST n{i + 1} has made {_states[i].Passes} passes in {time.TotalSeconds:F3} s of idle time; the limit is {passesMax}";
        }

        return "";
    }

    private struct State
    {
        public bool HasInput;
        public bool HasEffect;
        public int IdleInARow;
        public int WaitingOperations;
        public long Passes;
        public long Frames;
    }
}
