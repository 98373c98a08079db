using DEngine.Core.Raft;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes.Machines;

/// <summary>
/// Transfers leadership if a majority of the voters runs another build than this leader. The leader replies to commands, but a majority decides their effect,
/// so that build could change what callers were told (U18). A leader that has no such successor keeps serving.
/// </summary>
internal sealed class BuildHandOver(StateMachineSet set, RaftNode raft, NodeOptions options)
{
    /// <summary>With fewer voters that store data, every majority includes the leader.</summary>
    private const int VotersMin = 3;

    private (int? Changes, bool Value) _isOutvoted;

    /// <summary>The log of this term has been searched for announcements up to and including this index.</summary>
    private (long Term, long Index) _searched;

    /// <summary>The newest announcement of another build that the search has found.</summary>
    private (NodeId Node, long Index) _newcomer;
    private TimeSpan _nextAttemptAt;

    private bool Applies => raft.IsLeader && set.Level >= FeatureLevel.Seventh && set.Registry.Voters.Length >= VotersMin;

    private bool IsOutvoted => (_isOutvoted.Changes == set.Changes ? _isOutvoted : _isOutvoted = (set.Changes, IsOutvotedOn(raft.Id))).Value;

    /// <summary>
    /// Returns whether this node must accept no commands, because it is about to transfer leadership, or because an announcement that it has not applied yet
    /// may change the majority's build.
    /// </summary>
    public bool RejectsCommands(TimeSpan now)
    {
        if (!Applies) return false;
        SearchLog();
        return _newcomer.Index > set.PublishedIndex || (IsOutvoted && !FindSuccessor(now).IsNone);
    }

    /// <summary>Call it only after this node has applied its own announcement, and an entry of the current term.</summary>
    public void Tick(TimeSpan now)
    {
        if (!Applies) return;
        SearchLog();
        if (!IsOutvoted || now < _nextAttemptAt) return;
        bool hasBegun = FindSuccessor(now) is { IsNone: false } successor && raft.TransferLeadership(successor, now);
        _nextAttemptAt = now + (hasBegun ? options.Raft.ElectionTimeoutMax : options.Raft.HeartbeatInterval);
    }

    /// <summary>The node that was updated last is the last choice, because it may still be confirming the commands of its previous build.</summary>
    private NodeId FindSuccessor(TimeSpan now) =>
        raft.FindSuccessor(peer => peer != _newcomer.Node && CanLead(peer, now)) is { IsNone: false } settled ? settled
            : raft.FindSuccessor(peer => CanLead(peer, now));

    /// <summary>The successor must be able to take over now, and have no reason to transfer leadership itself.</summary>
    private bool CanLead(NodeId peer, TimeSpan now) =>
        now - raft.ProgressOf(peer)?.HeardAt < options.Raft.ElectionTimeoutMax && raft.HealthOfPeer!(peer) is { IsDisconnected: false, IsDiskFull: false }
        && !IsOutvotedOn(peer) && LibraryHandOver.CanLead(set, peer);

    private bool IsOutvotedOn(NodeId node) => Array.Exists(set.Replicas.ToArray(), replica => set.Registry.IsOutvoted(node, replica.Name));

    private void SearchLog()
    {
        if (_searched.Term != raft.Term) (_searched, _newcomer) = ((raft.Term, 0), default);
        for (long index = Math.Max(_searched.Index, Math.Max(set.PublishedIndex, raft.Log.Base.Index)) + 1; index <= raft.Log.LastIndex; index++)
        {
            if (MachineControl.TryRead(new UnwrappedCommand(raft.Log[index]).Marked) is MachineControl.Announce announce && HasAnotherBuild(announce))
                _newcomer = (announce.Node, index);
        }

        _searched.Index = raft.Log.LastIndex;
    }

    private bool HasAnotherBuild(MachineControl.Announce announce)
    {
        foreach (Replica replica in set.Replicas)
        {
            if (announce.Program.Machines.GetValueOrDefault(replica.Name) is { Build: not 0 } code && code.Build != replica.Code?.Build) return true;
        }

        return false;
    }
}
