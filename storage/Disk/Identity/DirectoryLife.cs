using DEngine.Protocol.Access;
using DEngine.Protocol.Identity;

namespace DEngine.Storage.Identity;

/// <summary>Identifies a data directory and its current incarnation. An incarnation lasts from one startup of the node to the next.</summary>
/// <param name="Directory">The unique identity of the data directory. A directory that contains no log at startup gets a new identity.</param>
/// <param name="Incarnation">The current incarnation: the run of the node since its latest startup on this directory. Startups are counted from 1.</param>
/// <param name="Past">The directory's previous incarnations (earlier runs of the node), which are used to detect an outdated copy of the directory.</param>
/// <param name="InLog">
/// The log records how many times the node has started on this directory. This is the lowest count that it must have, or 0 if that is unknown. A log with a
/// lower count is an outdated copy.
/// </param>
/// <param name="IsRepaired">Whether one of the two stored copies of the directory's unique ID was corrupted, so that both were rewritten.</param>
/// <param name="ProtectedMs">
/// The time, in milliseconds, for which the node withheld its vote from other candidates after each message from a leader. This is the value from the node's
/// earlier runs, or 0 if it is unknown.
/// </param>
public readonly record struct DirectoryLife(
    NodeIdentity Directory, Incarnation Incarnation, PastLives Past = default, uint InLog = 0, bool IsRepaired = false, uint ProtectedMs = 0)
{
    /// <summary>
    /// Gets the description of the data directory that the node sends to its peers, as it is at startup. It includes <see cref="ProtectedMs"/> from the
    /// previous run, but not yet the log's lineage (the history of one cluster, from its creation or last restore).
    /// </summary>
    public DirectoryStamp Stamp => new(Directory, Incarnation with { Level = FeatureLevel.Newest }, HistoryId.None, Past, ProtectsMs: ProtectedMs)
    {
        AuthenticationRule = AuthRequirement,
    };

    /// <summary>What earlier incarnations knew about authentication.</summary>
    internal AuthRequirement AuthRequirement { get; init; }
}
