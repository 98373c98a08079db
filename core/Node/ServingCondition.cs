using DEngine.Core.Divergence;
using DEngine.Core.Raft;
using DEngine.Core.StateMachine;

namespace DEngine.Core.Nodes;

/// <summary>Determines what the node may currently do for its callers. All components of the node rely on these conditions.</summary>
internal sealed class ServingCondition(RaftNode raft, Applier applier, DigestComparison digests)
{
    /// <summary>
    /// The highest index that the node may have exposed to readers before it restarted. A corrupted page can prevent startup from applying that far.
    /// </summary>
    private readonly long _shownIndex = raft.CommitIndex;

    public bool IsStopping { get; private set; }

    /// <inheritdoc cref="DigestComparison.IsStateUntrusted"/>
    public bool IsStateUntrusted => digests.IsStateUntrusted;

    /// <summary>Whether the node accepts new requests. A leader checks requests against its store, so it accepts none while the store is released.</summary>
    public bool Serves => !IsStopping && !IsStateUntrusted && !(raft.IsLeader && applier.IsStoreReleased);

    /// <summary>
    /// Whether the node accepts new requests and can also expect to receive the log. Otherwise, waiting at this node does not help a caller, and another node
    /// may be able to serve it.
    /// </summary>
    public bool ServesAsMember => Serves && raft.IsMember && !raft.IsOutside;

    /// <summary>Whether the node may append its own entries to the log, such as a lease expiration, provided that its disk has free space.</summary>
    public bool MayPropose => raft.IsLeader && Serves;

    /// <summary>
    /// Whether an eventual read may see the state. There must be no unresolved digest mismatch, and the state must not be older than what the node may have
    /// exposed before it restarted (R8).
    /// </summary>
    public bool MayShow => !IsStateUntrusted && applier.AppliedIndex >= _shownIndex && raft.MayShow(applier.AppliedIndex);

    public void BeginStopping() => IsStopping = true;
}
