using DEngine.Protocol.Access;

namespace DEngine.Protocol.Identity;

/// <summary>What a node says of the directory that it runs on, in every greeting and with every frame (Z4).</summary>
/// <param name="Directory">Which directory.</param>
/// <param name="Incarnation">In which of its lives.</param>
/// <param name="History">The history that its log belongs to.</param>
/// <param name="Past">The lives before.</param>
/// <param name="Losses">What was given up in that history.</param>
/// <param name="ProtectsMs">
/// For so many milliseconds after it has heard from a leader the node votes for no other one, as long as this life lasts (R3); 0: not known.
/// </param>
/// <param name="Address">
/// Where the node is reached, as <c>host:port</c>: what its log says of this directory, else what its file says. So a copy of a member's directory never draws
/// the member's messages to itself (Z11). Null: not said.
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
    /// Whether the directory is in the known life, or in a later one. If not, the directory is an older image of the known one, or the stamp was made before
    /// the known life began.
    /// </summary>
    /// <param name="known">A life of the same directory; none if no life of it is known.</param>
    public bool Continues(Incarnation known)
    {
        if (known.IsNone || Incarnation == known) return true;
        if (Incarnation.Starts <= known.Starts) return false;
        uint nonce = Past.NonceBefore(Incarnation.Starts - known.Starts);
        return nonce == 0 || nonce == known.Nonce;
    }
}
