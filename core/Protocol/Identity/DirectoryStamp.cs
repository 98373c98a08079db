using DEngine.Protocol.Access;

namespace DEngine.Protocol.Identity;

// The stamp exposes a stale directory (Z4), and keeps a copy from taking a member's address (Z11).
/// <summary>Describes the data directory that a node runs on. The node reports it in every handshake and with every frame.</summary>
/// <param name="Directory">The identity of the data directory.</param>
/// <param name="Incarnation">The directory's current incarnation, which changes at every startup.</param>
/// <param name="History">The cluster history that the directory's log belongs to.</param>
/// <param name="Past">The directory's earlier incarnations.</param>
/// <param name="Losses">The data losses that were accepted in that history.</param>
/// <param name="ProtectsMs">
/// How long, in milliseconds, the node withholds its vote from other candidates after it hears from a leader, or 0 if unknown. The value holds for this
/// incarnation.
/// </param>
/// <param name="Address">
/// The node's address as <c>host:port</c>, or null if it is not reported. It is the address that the log records for this directory, or otherwise the
/// configured one, so a copy of a member's directory never attracts that member's messages.
/// </param>
public readonly record struct DirectoryStamp(
    NodeIdentity Directory, Incarnation Incarnation, HistoryId History, PastLives Past = default, AcceptedLosses Losses = default, uint ProtectsMs = 0,
    string? Address = null)
{
    /// <summary>What the node knows of logins. Peers take it from greetings only, and a change needs no new one.</summary>
    internal LoginRule Logins { get; init; }

    /// <summary>The node's program reads an <see cref="Messages.Endorsement"/>. Release 0.5.0 has the same feature level, and drops a request with one.</summary>
    internal bool TakesEndorsements { get; init; }

    /// <summary>
    /// Returns whether the directory is in the known incarnation, or in one that descends from it. If not, the directory is a stale copy, or this stamp was
    /// created before the known incarnation began.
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
