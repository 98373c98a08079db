using DEngine.Core.Raft;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes.Machines;

/// <summary>
/// Decides whether a replica needs no confirmation for the entries of the <see cref="StateMachineSet.AbandonedTerm"/> (U18). Their leader may only have been
/// partitioned, and the other nodes may have served them since. No node can commit them before the leader of the log's next term does. So they are exempt only
/// if that leader has begun its term with a new build, and this node has not committed them at the end of its stop.
/// </summary>
internal sealed class AbandonedEntries(Replica replica, StateMachineSet set, RaftNode raft, long committedAtStartup)
{
    /// <summary>The first leader that this process has seen after the abandoned term, at a time when the replica was waiting.</summary>
    private (long Term, NodeId Id)? _leader;

    public void Tick()
    {
        if (set.AbandonedTerm is not { } abandoned || replica.UnseenTerm == abandoned) return;
        long index = Math.Max(replica.IndexAwaitingHash, replica.UnconfirmedIndex);
        if (index <= committedAtStartup || index < replica.HashedIndex || TermAt(index) != abandoned) return;
        if (!raft.Leader.IsNone) _leader ??= (raft.Term, raft.Leader);
        while (TermAt(index) == abandoned) index++;
        if (_leader is not var (term, leader) || TermAt(index) != term) return;
        if (leader != raft.Id && TermAt(set.BuildIndexOf(leader, replica.Name)) != term) return;
        Invariant.Holds(term > abandoned, "a later term has ended the abandoned one", term, abandoned);
        replica.UnseenTerm = abandoned;
        if (replica.UnconfirmedIndex > 0) replica.Rebuild();
    }

    private long? TermAt(long index) => raft.Log.TryTermAt(index, out long term) ? term : null;
}
