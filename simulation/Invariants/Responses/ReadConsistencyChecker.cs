using System.Text;
using DEngine.Core.Nodes;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Model;

namespace DEngine.Simulation.Invariants.Responses;

/// <summary>
/// Checks each state that a node exposes to a reader, at the time of the read. Every read must return nothing from the future, and exactly what the committed
/// log produces at the index that the node names. No node may expose an older state than it has before, in this incarnation or in one that shut down cleanly.
/// In addition, a linearizable or lease read must return nothing older than what any client had been told when the read was requested.
/// </summary>
internal sealed class ReadConsistencyChecker(int nodeCount)
{
    private readonly long[] _shown = new long[nodeCount];

    /// <summary>The newest entry from which any client has received a response. A branch that continues after a data loss does so in a later term.</summary>
    public LogPosition Acknowledged { get; private set; }

    /// <summary>Records that a node is starting or restarting.</summary>
    /// <param name="position">The node's position.</param>
    /// <param name="mayForget">Whether the node may have forgotten that the state which it had exposed was committed.</param>
    public void OnStarted(int position, bool mayForget)
    {
        if (mayForget) _shown[position] = 0;
    }

    /// <summary>Checks that a state which a node restored from a snapshot is what the committed log produces at that index.</summary>
    public static void OnRestored(CommittedStates states, NodeId node, in KeyValueView view)
    {
        if (view.AppliedIndex > states.LastIndex)
            throw new ViolationException($"SNAP {node} restores a state at index {view.AppliedIndex}; only {states.LastIndex} entries are committed");
        var restored = new List<KeyValueRecord>();
        view.Scan(default, default, int.MaxValue, restored);
        if (states.At(view.AppliedIndex).FindDifference("", restored) is { } difference)
            throw new ViolationException($"SNAP {node} restores at index {view.AppliedIndex} {difference}");
    }

    /// <summary>Checks that a node has as many sessions and keys as the model.</summary>
    public static void CheckCounts(CommittedStates states, NodeId node, int sessions, in KeyValueView view)
    {
        CommittedState state = states.At(view.AppliedIndex);
        if (sessions != state.Sessions || view.Count != state.Records.Count)
            throw new ViolationException(
                $"STORE {node} has {sessions} sessions and {view.Count} keys; the model has {state.Sessions} and {state.Records.Count}");
    }

    /// <summary>Records that a client has received a response.</summary>
    /// <param name="source">The last entry of the state that the response came from.</param>
    public void OnAcknowledged(LogPosition source) => Acknowledged = source > Acknowledged ? source : Acknowledged;

    /// <summary>Checks a state that a node is about to expose to a reader that needs only eventual consistency, or that reads more than one key.</summary>
    /// <param name="states">The branch that the node is on.</param>
    /// <param name="node">The node. The checkers must already know all of its commits.</param>
    /// <param name="position">The node's position.</param>
    /// <param name="promised">The index that the node claims to have applied.</param>
    /// <param name="view">The state that the node exposes.</param>
    public void OnShown(CommittedStates states, Node node, int position, long promised, in KeyValueView view)
    {
        if (view.AppliedIndex < promised)
            throw new ViolationException($"READ {node.Id} promises its state at index {promised}, but shows the one at {view.AppliedIndex}");
        if (view.AppliedIndex > states.LastIndex)
            throw new ViolationException($"READ {node.Id} shows its state at index {view.AppliedIndex}; only {states.LastIndex} entries are committed");
        if (view.AppliedIndex < _shown[position])
            throw new ViolationException($"READ {node.Id} shows its state at index {view.AppliedIndex} after the one at {_shown[position]}");
        _shown[position] = view.AppliedIndex;
    }

    /// <summary>Checks one key's value in an exposed state.</summary>
    public static void CheckValue(CommittedStates states, NodeId node, string key, in KeyValueView view)
    {
        byte[] name = Encoding.UTF8.GetBytes(key);
        view.TryGet(name, out KeyValueRecord? shown);
        ModelRecord? expected = states.At(view.AppliedIndex).Records.GetValueOrDefault(StoreModel.Text(name));
        if (CommittedState.Of(shown) != expected)
            throw new ViolationException($"READ {node} shows [{CommittedState.Of(shown)}] for {key} at index {view.AppliedIndex}; the model has [{expected}]");
    }

    /// <summary>Checks all keys with a prefix in an exposed state.</summary>
    public static void CheckScan(CommittedStates states, string client, string prefix, long index, List<KeyValueRecord> found)
    {
        if (states.At(index).FindDifference(StoreModel.Text(Encoding.UTF8.GetBytes(prefix)), found) is { } difference)
            throw new ViolationException($"SCAN {client} got in '{prefix}' at index {index} {difference}");
    }

    /// <summary>Checks that a finished linearizable or lease read, or a scan with that consistency, was not stale.</summary>
    /// <param name="what">A description of which node read what, for error messages.</param>
    /// <param name="acknowledged">The value of <see cref="Acknowledged"/> when the read was requested.</param>
    /// <param name="source">The last entry of the state that the result came from.</param>
    public void CheckFreshness(string what, LogPosition acknowledged, LogPosition source)
    {
        if (source < acknowledged)
            throw new ViolationException($"FRESH {what} is from entry {source}, but before it began, a response had already come from entry {acknowledged}");
        OnAcknowledged(source);
    }
}
