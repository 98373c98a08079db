using System.Text;

namespace DEngine;

/// <summary>Specifies the kind of an <see cref="ArchivedChange"/>.</summary>
public enum ArchivedChangeKind
{
    /// <summary>A key was written.</summary>
    Put,

    /// <summary>A key was deleted.</summary>
    Delete,

    /// <summary>A key was deleted because its TTL expired.</summary>
    Expire,

    /// <summary>A key was deleted because a caller revoked its lease.</summary>
    Revoke,

    /// <summary>A user, role or quota was changed, or authentication was enabled or disabled.</summary>
    Access,

    /// <summary>A command was sent to one of the application's state machines. The archive does not record its result.</summary>
    Command,

    /// <summary>
    /// The changes starting at this revision are unknown, because the cluster could not archive them or because no full backup precedes them.
    /// </summary>
    Gap,

    /// <summary>The changes starting at this revision are unknown, because archive files are missing.</summary>
    Missing,
}

/// <summary>
/// Represents a change to one key in an archive, or another item that <see cref="BackupArchive.ReadChangesAsync"/> returns, such as a command or a change to a
/// user. It contains no values or passwords.
/// </summary>
/// <param name="Kind">The kind of change.</param>
/// <param name="History">
/// The ID of the lineage (a cluster's history since its creation, a restore or an accepted data loss) that contains the change. See
/// <see cref="RestorableSpan.History"/>.
/// </param>
/// <param name="Revision">The revision of the change. The preceding revision has the state before the change.</param>
/// <param name="Time">The time of the revision, according to the cluster's clock.</param>
public sealed record ArchivedChange(ArchivedChangeKind Kind, string History, long Revision, DateTimeOffset Time)
{
    /// <summary>
    /// Gets the name of the user who made the change, or null if the caller was not an authenticated user or the cluster itself made the change.
    /// </summary>
    public string? User { get; init; }

    /// <summary>
    /// Gets a value indicating whether the change was made by an application through the node that it embeds. Such an application does not need to
    /// authenticate.
    /// </summary>
    public bool IsByApplication { get; init; }

    /// <summary>Gets the key that was changed. It is empty if the change is not to a key.</summary>
    public ReadOnlyMemory<byte> Key { get; init; }

    /// <summary>Gets <see cref="Key"/>, decoded as UTF-8.</summary>
    public string KeyText => Encoding.UTF8.GetString(Key.Span);

    /// <summary>Gets the lease ID of the key that was written or deleted, or 0 if the key had no lease.</summary>
    public long Lease { get; init; }

    /// <summary>Gets a human-readable description, which is empty for a change to a key. It can contain names that callers chose.</summary>
    public string Description { get; init; } = "";
}

/// <summary>Selects changes in an archive. A change must match every property that is set, and all bounds are inclusive.</summary>
public sealed record ArchivedChangeFilter
{
    /// <summary>
    /// Gets the keys whose changes are returned. If null, changes to all keys are returned, along with state machine commands and changes to users.
    /// </summary>
    public KeyRange? Keys { get; init; }

    /// <summary>Gets the earliest time to include, or null for no lower bound.</summary>
    public DateTimeOffset? Since { get; init; }

    /// <summary>Gets the latest time to include, or null for no upper bound.</summary>
    public DateTimeOffset? Until { get; init; }

    /// <summary>Gets the first revision to include, or null for no lower bound.</summary>
    public long? FromRevision { get; init; }

    /// <summary>Gets the last revision to include, or null for no upper bound.</summary>
    public long? ToRevision { get; init; }

    /// <summary>
    /// Gets the ID of the lineage (a cluster's history since its creation, a restore or an accepted data loss) to read, or null to read all lineages, one after
    /// another.
    /// </summary>
    public string? History { get; init; }
}
