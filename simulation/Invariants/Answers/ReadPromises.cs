using System.Text;
using DEngine.Core.Nodes;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Model;

namespace DEngine.Simulation.Invariants.Answers;

/// <summary>
/// Judges what nodes show of their state, on the spot. Of every read: nothing from the future, nothing but what the committed log gives at the very index
/// that the node names, and no node shows less than it has shown before in this life, or in one that ended in order. Of linearizable and lease reads also:
/// nothing older than what any client had been told when the read was asked for.
/// </summary>
internal sealed class ReadPromises(int nodeCount)
{
    private readonly long[] _shown = new long[nodeCount];

    /// <summary>The newest entry that any client has had an answer from. A branch that goes on after a loss does so in a later term.</summary>
    public LogPosition Acknowledged { get; private set; }

    /// <summary>A node starts (again).</summary>
    /// <param name="position">Of the node.</param>
    /// <param name="mayForget">It may have forgotten what it had shown: that it was committed.</param>
    public void OnStarted(int position, bool mayForget)
    {
        if (mayForget) _shown[position] = 0;
    }

    /// <summary>A node has taken its state from a snapshot: it is what the committed log gives there.</summary>
    public static void OnRestored(CommittedStates states, NodeId node, in KeyValueView view)
    {
        if (view.AppliedIndex > states.LastIndex)
            throw new ViolationException($"SNAP {node} restores a state at index {view.AppliedIndex}; only {states.LastIndex} entries are committed");
        var restored = new List<KeyValueRecord>();
        view.Scan(default, default, int.MaxValue, restored);
        if (states.At(view.AppliedIndex).FindDifference("", restored) is { } difference)
            throw new ViolationException($"SNAP {node} restores at index {view.AppliedIndex} {difference}");
    }

    /// <summary>A node has as many sessions and keys as the model.</summary>
    public static void JudgeCounts(CommittedStates states, NodeId node, int sessions, in KeyValueView view)
    {
        CommittedState state = states.At(view.AppliedIndex);
        if (sessions != state.Sessions || view.Count != state.Records.Count)
            throw new ViolationException($"STORE {node} has {sessions} sessions and {view.Count} keys; the model has {state.Sessions} and {state.Records.Count}");
    }

    /// <summary>A client has been answered.</summary>
    /// <param name="source">The last entry of the state that the answer is from.</param>
    public void OnAcknowledged(LogPosition source) => Acknowledged = source > Acknowledged ? source : Acknowledged;

    /// <summary>A node is about to show its state to a reader that wants no more than the eventual promise, or more than one key.</summary>
    /// <param name="states">The branch that it is on.</param>
    /// <param name="node">Whose commits are known up to now.</param>
    /// <param name="position">Of the node.</param>
    /// <param name="promised">The index that it says it has applied.</param>
    /// <param name="view">What it shows.</param>
    public void OnShown(CommittedStates states, Node node, int position, long promised, in KeyValueView view)
    {
        if (view.AppliedIndex < promised)
            throw new ViolationException($"READ {node.Id} promises its state at index {promised} and shows the one at {view.AppliedIndex}");
        if (view.AppliedIndex > states.LastIndex)
            throw new ViolationException($"READ {node.Id} shows its state at index {view.AppliedIndex}; only {states.LastIndex} entries are committed");
        if (view.AppliedIndex < _shown[position])
            throw new ViolationException($"READ {node.Id} shows its state at index {view.AppliedIndex} after the one at {_shown[position]}");
        _shown[position] = view.AppliedIndex;
    }

    /// <summary>One key's value in a state that was shown.</summary>
    public static void JudgeValue(CommittedStates states, NodeId node, string key, in KeyValueView view)
    {
        byte[] name = Encoding.UTF8.GetBytes(key);
        view.TryGet(name, out KeyValueRecord? shown);
        ModelRecord? expected = states.At(view.AppliedIndex).Records.GetValueOrDefault(StoreModel.Text(name));
        if (CommittedState.Of(shown) != expected)
            throw new ViolationException($"READ {node} shows [{CommittedState.Of(shown)}] for {key} at index {view.AppliedIndex}; the model has [{expected}]");
    }

    /// <summary>All keys with a prefix, in a state that was shown.</summary>
    public static void JudgeScan(CommittedStates states, string client, string prefix, long index, List<KeyValueRecord> found)
    {
        if (states.At(index).FindDifference(StoreModel.Text(Encoding.UTF8.GetBytes(prefix)), found) is { } difference)
            throw new ViolationException($"SCAN {client} got in '{prefix}' at index {index} {difference}");
    }

    /// <summary>A linearizable or lease read, or such a scan, is over.</summary>
    /// <param name="what">For people: which node read what.</param>
    /// <param name="acknowledged"><see cref="Acknowledged"/> when it was asked for.</param>
    /// <param name="source">The last entry of the state that it is from.</param>
    public void JudgeFreshness(string what, LogPosition acknowledged, LogPosition source)
    {
        if (source < acknowledged)
            throw new ViolationException($"FRESH {what} is from entry {source}; before it began, somebody had an answer from entry {acknowledged}");
        OnAcknowledged(source);
    }
}
