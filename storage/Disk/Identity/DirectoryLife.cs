using DEngine.Protocol.Access;
using DEngine.Protocol.Identity;

namespace DEngine.Storage.Identity;

/// <summary>Identifies a data directory and its current incarnation. An incarnation lasts from one startup of the node to the next.</summary>
/// <param name="Directory">The unique identity of the data directory. A directory that contains no log at startup gets a new identity.</param>
/// <param name="Incarnation">The current incarnation: the run of the node since its latest startup on this directory. Startups are counted from 1.</param>
/// <param name="Past">The directory's previous incarnations (earlier runs of the node), which are used to detect an outdated copy of the directory.</param>
/// <param name="InLog">
/// The lowest startup count (incarnation number) that the log must have recorded, or 0 if it is unknown. A log with a lower count is an outdated copy.
/// </param>
/// <param name="IsRepaired">Whether the directory's identity, which is stored twice, was repaired: one copy was corrupted, and both were rewritten.</param>
/// <param name="ProtectedMs">
/// How long, in milliseconds, the node refused to vote for other candidates after each message from a leader, before this restart. It is 0 if unknown.
/// </param>
public readonly record struct DirectoryLife(
    NodeIdentity Directory, Incarnation Incarnation, PastLives Past = default, uint InLog = 0, bool IsRepaired = false, uint ProtectedMs = 0)
{
    /// <summary>
    /// Gets the initial stamp: the description of its data directory that the node sends to its peers. It does not yet say which cluster history the log
    /// belongs to, and carries over <see cref="ProtectedMs"/> from before the restart.
    /// </summary>
    public DirectoryStamp Stamp => new(Directory, Incarnation with { Level = FeatureLevel.Newest }, HistoryId.None, Past, ProtectsMs: ProtectedMs) { Logins = Logins };

    /// <summary>What the lives before have known of logins.</summary>
    internal LoginRule Logins { get; init; }
}
