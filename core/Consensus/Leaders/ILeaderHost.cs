using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Leaders;

/// <summary>What a <see cref="LeaderState"/> needs from its node besides the <see cref="Raft.RaftState"/>. None of these members ends the term.</summary>
internal interface ILeaderHost
{
    /// <summary>The identity of the node's data directory.</summary>
    ref readonly DirectoryStamp Stamp { get; }

    /// <summary>Whether the node's own log counts toward a quorum.</summary>
    bool Counts { get; }

    /// <summary>Returns what the node knows about a peer's connection, disk and state machines.</summary>
    PeerHealth HealthOf(NodeId peer);

    /// <summary>Called after the leader has appended an entry. A configuration takes effect during this call.</summary>
    void OnAppended(in Entry entry);

    /// <summary>Called after the commit index has advanced.</summary>
    void OnCommitted();

    /// <summary>Creates a recovery message that describes this node.</summary>
    RecoveryNotice NewNotice(RecoveryStep step, ulong id, LogPosition last);
}
