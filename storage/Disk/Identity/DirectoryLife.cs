using DEngine.Protocol.Access;
using DEngine.Protocol.Identity;

namespace DEngine.Storage.Identity;

/// <summary>Identifies a data directory and its current incarnation. An incarnation lasts from one startup of the node to the next.</summary>
/// <param name="Directory">The identity of the data directory. A directory that contained no log gets a new identity.</param>
/// <param name="Incarnation">The current incarnation. Startups are counted from 1.</param>
/// <param name="Past">The previous incarnations.</param>
/// <param name="InLog">
/// The number of the latest incarnation that the log must have recorded, or 0 if it is unknown. A log that has recorded only earlier incarnations is an
/// outdated copy.
/// </param>
/// <param name="IsRepaired">Whether one of the two copies of the directory's identity was corrupted. Both copies have then been rewritten.</param>
/// <param name="ProtectedMs">
/// How long the node, in previous incarnations, withheld its vote from other candidates after hearing from a leader, in milliseconds, or 0 if it is unknown.
/// </param>
public readonly record struct DirectoryLife(
    NodeIdentity Directory, Incarnation Incarnation, PastLives Past = default, uint InLog = 0, bool IsRepaired = false, uint ProtectedMs = 0)
{
    /// <summary>
    /// Gets the directory stamp that the node starts with. It is not yet associated with a cluster history, and carries over <see cref="ProtectedMs"/> from the
    /// previous incarnation.
    /// </summary>
    public DirectoryStamp Stamp => new(Directory, Incarnation with { Level = FeatureLevel.Newest }, HistoryId.None, Past, ProtectsMs: ProtectedMs) { Logins = Logins };

    /// <summary>What the lives before have known of logins.</summary>
    internal LoginRule Logins { get; init; }
}
