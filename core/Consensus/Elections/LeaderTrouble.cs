using DEngine.Core.Output;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Elections;

/// <summary>Why a leader cannot do its work, although a quorum responds to it.</summary>
internal enum LeaderTrouble : byte
{
    /// <summary>A write to the leader's log does not complete.</summary>
    LogHangs = 0,

    /// <summary>The leader cannot read the snapshot that a follower needs.</summary>
    SnapshotHangs = 1,

    /// <summary>The leader's disk is full, and the other voters have free space.</summary>
    DiskFull = 2,

    /// <summary>Entries are waiting, but none is being committed.</summary>
    NoCommit = 3,

    /// <summary>A page of the leader's state is corrupted, and a node can receive a new copy of the state only as a follower.</summary>
    StateDamaged = 4,
}

/// <summary>Reports that a leader is transferring leadership or stepping down on its own initiative.</summary>
/// <param name="Trouble">The reason.</param>
/// <param name="Successor">The target of the transfer, or none if the leader steps down.</param>
internal sealed record LeaderYields(LeaderTrouble Trouble, NodeId Successor) : NodeEvent;

/// <summary>
/// Reports that a leader has committed nothing for a long time, although entries are waiting. The stall lasts until <see cref="CommitsResumed"/>, or until the
/// node's role changes.
/// </summary>
/// <param name="Index">The index of the first uncommitted entry.</param>
/// <param name="Lacking">The voters that have not acknowledged that entry.</param>
internal sealed record CommitsStalled(long Index, IReadOnlyList<NodeId> Lacking) : NodeEvent;

/// <summary>Reports that replication is making progress again after <see cref="CommitsStalled"/>.</summary>
internal sealed record CommitsResumed : NodeEvent;
