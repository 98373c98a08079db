using DEngine.Core.Divergence;
using DEngine.Core.Raft;
using DEngine.Core.StateMachine;

namespace DEngine.Core.Nodes;

/// <summary>What the node may do for its callers at present. All parts of the node go by these answers.</summary>
internal sealed class ServingCondition(RaftNode raft, Applier applier, DigestComparison digests)
{
    /// <summary>What the node may have shown before its start. A damaged page can keep the start from applying that far.</summary>
    private readonly long _shownIndex = raft.CommitIndex;

    public bool IsStopping { get; private set; }

    /// <inheritdoc cref="DigestComparison.IsInDoubt"/>
    public bool IsInDoubt => digests.IsInDoubt;

    /// <summary>The node takes new requests. A leader checks them against its store, so it takes none while that is released.</summary>
    public bool Serves => !IsStopping && !IsInDoubt && !(raft.IsLeader && applier.IsStoreReleased);

    /// <summary>The same, and it can expect the log to reach it. Otherwise waiting here does not help a caller, and another node may serve.</summary>
    public bool ServesAsMember => Serves && raft.IsMember && !raft.IsOutside;

    /// <summary>The node may add entries of its own to the log, such as the end of a lease, if its disk has room.</summary>
    public bool MayPropose => raft.IsLeader && Serves;

    /// <summary>An eventual read may see the state: it is not in doubt, and not older than what the node may have shown before its start (R8).</summary>
    public bool MayShow => !IsInDoubt && applier.AppliedIndex >= _shownIndex && raft.MayShow(applier.AppliedIndex);

    public void BeginStopping() => IsStopping = true;
}
