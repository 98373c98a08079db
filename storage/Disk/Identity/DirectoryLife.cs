using DEngine.Protocol.Access;
using DEngine.Protocol.Identity;

namespace DEngine.Storage.Identity;

/// <summary>A data directory in the life that begins.</summary>
/// <param name="Directory">Which directory; a new one where there was no log (Z4).</param>
/// <param name="Incarnation">In which of its lives, counted from 1.</param>
/// <param name="Past">The lives before.</param>
/// <param name="InLog">The newest life that the log has to know of, by its number: if it knows of none so late, it is an older image; 0: not known.</param>
/// <param name="IsRepaired">One of the two copies of its identity was damaged, and both have been written anew.</param>
/// <param name="ProtectedMs">
/// For so many milliseconds after it had heard from a leader the node voted for no other one in the lives before (R3); 0: not known.
/// </param>
public readonly record struct DirectoryLife(
    NodeIdentity Directory, Incarnation Incarnation, PastLives Past = default, uint InLog = 0, bool IsRepaired = false, uint ProtectedMs = 0)
{
    /// <summary>What a node is started with: the directory belongs to no history yet, and has promised what it promised in the life before.</summary>
    public DirectoryStamp Stamp => new(Directory, Incarnation with { Level = FeatureLevel.Newest }, HistoryId.None, Past, ProtectsMs: ProtectedMs) { Logins = Logins };

    /// <summary>What the lives before have known of logins.</summary>
    internal LoginRule Logins { get; init; }
}
