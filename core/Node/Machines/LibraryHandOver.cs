using DEngine.Core.Raft;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes.Machines;

/// <summary>
/// Transfers leadership if this leader lacks the library that a database's commands need (<see cref="LibraryRule"/>). Such a leader accepts no commands,
/// because it could not reply to them, and there may be no replica that can apply them (U19).
/// </summary>
internal sealed class LibraryHandOver(StateMachineSet set, RaftNode raft, NodeOptions options)
{
    private TimeSpan _nextAttemptAt;

    /// <summary>Returns why this node cannot accept commands for a replica as the leader, or null if it can.</summary>
    public static string? FindProblem(StateMachineSet set, Replica replica) =>
        replica.Code?.Database is { } database
        && LibraryRule.InEffect(set.Registry, replica.Name, replica.Record) is [_, ..] needed && needed != database.Library
            ? $"The database \"{replica.Name}\" needs {needed}, and the leader has {database.Library}. "
                + "Start the voters that are down, and run the same library on all nodes."
            : null;

    /// <summary>Returns whether a peer has no halt and no library that would make it transfer leadership again.</summary>
    public static bool CanLead(StateMachineSet set, NodeId peer) => Array.TrueForAll(set.Replicas.ToArray(), replica =>
        !replica.Record.Halts.ContainsKey(peer.Value)
        && (set.Registry.CodeOf(peer, replica.Name)?.Library ?? "") == LibraryRule.InEffect(set.Registry, replica.Name, replica.Record));

    /// <summary>Call it only after this node's announcement has been applied, because that can change the library in effect.</summary>
    public void Tick(TimeSpan now)
    {
        if (!raft.HasCommittedInTerm || now < _nextAttemptAt) return;
        _nextAttemptAt = now + options.Raft.HeartbeatInterval;
        foreach (Replica replica in set.Replicas)
        {
            if (FindProblem(set, replica) is null) continue;
            HandOver(now);
            return;
        }
    }

    private void HandOver(TimeSpan now)
    {
        TimeSpan timeout = options.Raft.ElectionTimeoutMax;
        NodeId successor = raft.FindSuccessor(peer => now - raft.ProgressOf(peer)?.HeardAt < timeout && CanLead(set, peer));
        if (!successor.IsNone && raft.TransferLeadership(successor, now)) _nextAttemptAt = now + (2 * timeout);
    }
}
