using System.ComponentModel;
using DEngine.Core.Identity;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Runtime.EventLoop;

/// <summary>
/// What the loop shows of its node after every pass. Each number is as of some recent pass; two of them may be of neighbouring passes. Any thread reads.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class LoopCounters
{
    private readonly long[] _numbers = new long[NodeNumber.All.Length];
    private long _role;
    private long _leader;
    private long _digest;
    private long _standing;
    private long _recovery;
    private long _proposals;
    private long _refusedWrites;
    private volatile Membership _members = null!;
    private volatile string? _loneRepair;
    private volatile bool _refusesKeys;

    /// <summary>A number of the node.</summary>
    public long this[NodeNumber number] => Volatile.Read(ref _numbers[number.Position]);

    /// <summary>Follower, candidate or leader.</summary>
    public Role Role => (Role)Volatile.Read(ref _role);

    /// <summary>The leader, as known.</summary>
    public NodeId Leader => new((uint)Volatile.Read(ref _leader));

    /// <summary>Running digest of what has been applied.</summary>
    public ulong Digest => (ulong)Volatile.Read(ref _digest);

    /// <summary>What this node's directory is to the cluster. Unless it is a member's, requests are refused, but for eventual reads.</summary>
    public DirectoryStanding Standing => (DirectoryStanding)Volatile.Read(ref _standing);

    /// <summary>Why this node may lack what it has acknowledged; none: it does not.</summary>
    public RecoveryReason Recovery => (RecoveryReason)Volatile.Read(ref _recovery);

    /// <summary>The members in effect.</summary>
    public Membership Members => _members;

    /// <inheritdoc cref="Node.RefusedWrites"/>
    public long RefusedWrites => Volatile.Read(ref _refusedWrites);

    /// <summary>Commands and operations that this node has taken on from clients.</summary>
    public long Proposals => Volatile.Read(ref _proposals);

    internal PublishedLag Lag { get; } = new();

    /// <inheritdoc cref="Core.Nodes.Machines.MachineKeeper.LoneRepair"/>
    internal string? LoneRepair => _loneRepair;

    /// <inheritdoc cref="Node.RefusesKeys"/>
    internal bool RefusesKeys => _refusesKeys;

    /// <summary>Loop thread.</summary>
    internal void CountProposal() => Volatile.Write(ref _proposals, _proposals + 1);

    /// <summary>Loop thread, which ends: the other numbers stay as they were.</summary>
    internal void Close()
    {
        Volatile.Write(ref _role, (long)Role.Follower);
        Volatile.Write(ref _leader, NodeId.None.Value);
    }

    /// <summary>Loop thread.</summary>
    internal void Update(Node node)
    {
        RaftNode raft = node.Raft;
        foreach (NodeNumber number in NodeNumber.All) Volatile.Write(ref _numbers[number.Position], number.Of(node));
        Volatile.Write(ref _role, (long)raft.Role);
        Volatile.Write(ref _leader, raft.Leader.Value);
        Volatile.Write(ref _digest, (long)node.Digest);
        Volatile.Write(ref _standing, (long)raft.Standing);
        Volatile.Write(ref _recovery, (long)raft.Recovery);
        Volatile.Write(ref _refusedWrites, node.RefusedWrites);
        _members = raft.Membership;
        _loneRepair = node.Machines?.LoneRepair;
        _refusesKeys = node.RefusesKeys;
        Lag.Update(node.Lag);
    }
}
