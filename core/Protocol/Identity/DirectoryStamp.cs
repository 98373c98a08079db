using DEngine.Protocol.Access;

namespace DEngine.Protocol.Identity;

// The stamp exposes a stale directory (Z4), and keeps a copy from taking a member's address (Z11).
/// <summary>Describes the data directory that a node runs on. The node sends this description to its peers in every handshake and with every message.</summary>
/// <param name="Directory">The identity of the data directory.</param>
/// <param name="Incarnation">Identifies the node's current run (from startup to shutdown) on the data directory.</param>
/// <param name="History">The lineage (the history of one cluster, from its creation or last restore) that the directory's log belongs to.</param>
/// <param name="Past">Identifies the node's earlier runs on the data directory, by the random value that it chose at each startup.</param>
/// <param name="Losses">The cluster's accepted data losses: an operator's decisions to continue without lost log entries.</param>
/// <param name="ProtectsMs">
/// How long, in milliseconds, the node withholds its vote from other candidates after it hears from a leader, or 0 if unknown. The value does not change until
/// the node restarts.
/// </param>
/// <param name="Address">
/// The node's address as <c>host:port</c>, or null if it is not reported. If the log records an address for this data directory, that address is used instead
/// of the configured one. This keeps peers from sending a member's messages to a node that was started on a copy of that member's directory.
/// </param>
public readonly record struct DirectoryStamp(
    NodeIdentity Directory, Incarnation Incarnation, HistoryId History, PastLives Past = default, AcceptedLosses Losses = default, uint ProtectsMs = 0,
    string? Address = null)
{
    /// <summary>
    /// What the node knows about the cluster's authentication setting. Peers read it only from handshakes, and a change does not require a new handshake.
    /// </summary>
    internal AuthRequirement AuthenticationRule { get; init; }

    /// <summary>
    /// Returns whether <paramref name="known"/> is the node's current run (incarnation) on this directory, or one of its earlier runs. If not, the directory is
    /// a stale copy, or this <see cref="DirectoryStamp"/> was created before the <paramref name="known"/> run began.
    /// </summary>
    /// <param name="known">An incarnation of the same directory, or <c>Incarnation.None</c> if none is known.</param>
    public bool Continues(Incarnation known)
    {
        if (known.IsNone || Incarnation == known) return true;
        if (Incarnation.Starts <= known.Starts) return false;
        uint nonce = Past.NonceBefore(Incarnation.Starts - known.Starts);
        return nonce == 0 || nonce == known.Nonce;
    }
}
