using System.ComponentModel;
using DEngine.Core.Output;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Elections;

/// <summary>What keeps a leader from its work although a quorum answers it.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum LeaderTrouble : byte
{
    /// <summary>Its disk does not finish a write of the log.</summary>
    LogHangs = 0,

    /// <summary>It cannot read the snapshot that a peer needs.</summary>
    SnapshotHangs = 1,

    /// <summary>Its disk is full, and the others have room.</summary>
    DiskFull = 2,

    /// <summary>Entries wait, and none is committed.</summary>
    NoCommit = 3,

    /// <summary>A page of its state is damaged, and only a follower can get the state again.</summary>
    StateDamaged = 4,
}

/// <summary>A leader hands over or steps down by itself.</summary>
/// <param name="Trouble">Why.</param>
/// <param name="Successor">The node that it hands over to; none: it steps down.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record LeaderGivesWay(LeaderTrouble Trouble, NodeId Successor) : NodeEvent;

/// <summary>A leader has long committed nothing although entries wait. That holds until <see cref="CommitsResumed"/> or its next change of role.</summary>
/// <param name="Index">The first entry that waits.</param>
/// <param name="Lacking">The voters that have not acknowledged it.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record CommitsStalled(long Index, IReadOnlyList<NodeId> Lacking) : NodeEvent;

/// <summary>Replication moves again after <see cref="CommitsStalled"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record CommitsResumed : NodeEvent;
