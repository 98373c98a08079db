using DEngine.Core.Identity;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Runtime.EventLoop;

/// <summary>
/// The values that the event loop publishes about its node after every pass. Each value is from a recent pass, but two values may be from adjacent passes. Any
/// thread may read them.
/// </summary>
internal sealed class LoopCounters
{
    private readonly long[] _numbers = new long[NodeNumber.All.Length];
    private long _role;
    private long _leader;
    private long _digest;
    private long _standing;
    private long _recovery;
    private long _proposals;
    private long _rejectedWrites;
    private volatile Membership _members = null!;
    private volatile string? _loneRepair;
    private volatile bool _rejectsKeys;

    /// <summary>Gets the most recently published value of a number.</summary>
    public long this[NodeNumber number] => Volatile.Read(ref _numbers[number.Position]);

    /// <summary>Follower, candidate or leader.</summary>
    public Role Role => (Role)Volatile.Read(ref _role);

    /// <summary>The leader, as far as this node knows.</summary>
    public NodeId Leader => new((uint)Volatile.Read(ref _leader));

    /// <summary>Running digest of what has been applied.</summary>
    public ulong Digest => (ulong)Volatile.Read(ref _digest);

    /// <summary>
    /// The membership state of this node's data directory. Unless the directory is a member's, all requests except eventual reads are rejected.
    /// </summary>
    public DirectoryStatus Standing => (DirectoryStatus)Volatile.Read(ref _standing);

    /// <summary>The reason why this node may be missing data that it has acknowledged, or none if it is missing nothing.</summary>
    public RecoveryReason Recovery => (RecoveryReason)Volatile.Read(ref _recovery);

    /// <summary>The current membership.</summary>
    public Membership Members => _members;

    /// <inheritdoc cref="Node.RefusedWrites"/>
    public long RefusedWrites => Volatile.Read(ref _rejectedWrites);

    /// <summary>The number of commands and operations that this node has accepted from clients.</summary>
    public long Proposals => Volatile.Read(ref _proposals);

    internal PublishedLag Lag { get; } = new();

    /// <inheritdoc cref="Core.Nodes.Machines.MachineManager.LoneRepair"/>
    internal string? LoneRepair => _loneRepair;

    /// <inheritdoc cref="Node.RejectsKeys"/>
    internal bool RejectsKeys => _rejectsKeys;

    /// <summary>Counts one proposal. Call it only on the event loop.</summary>
    internal void CountProposal() => Volatile.Write(ref _proposals, _proposals + 1);

    /// <summary>Publishes that the node is a follower without a leader, and leaves the other values unchanged. Called on the event loop when it ends.</summary>
    internal void Close()
    {
        Volatile.Write(ref _role, (long)Role.Follower);
        Volatile.Write(ref _leader, NodeId.None.Value);
    }

    /// <summary>Publishes the node's current values. Call it only on the event loop.</summary>
    internal void Update(Node node)
    {
        RaftNode raft = node.Raft;
        foreach (NodeNumber number in NodeNumber.All) Volatile.Write(ref _numbers[number.Position], number.Of(node));
        Volatile.Write(ref _role, (long)raft.Role);
        Volatile.Write(ref _leader, raft.Leader.Value);
        Volatile.Write(ref _digest, (long)node.Digest);
        Volatile.Write(ref _standing, (long)raft.Standing);
        Volatile.Write(ref _recovery, (long)raft.Recovery);
        Volatile.Write(ref _rejectedWrites, node.RefusedWrites);
        _members = raft.Membership;
        _loneRepair = node.Machines?.LoneRepair;
        _rejectsKeys = node.RejectsKeys;
        Lag.Update(node.Lag);
    }
}
