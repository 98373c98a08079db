using System.Text;

namespace DEngine;

/// <summary>What an <see cref="ArchivedChange"/> tells of.</summary>
public enum ArchivedChangeKind
{
    /// <summary>A key was written.</summary>
    Put,

    /// <summary>A key was deleted.</summary>
    Delete,

    /// <summary>A key was deleted because its time to live was over.</summary>
    Expire,

    /// <summary>A key was deleted because a caller revoked its lease.</summary>
    Revoke,

    /// <summary>Users or roles were changed, or logins were turned on or off.</summary>
    Access,

    /// <summary>A state machine of the application was given a command. The archive does not record what it made of it.</summary>
    Command,

    /// <summary>The changes from this revision on are unknown, because of a recorded gap or because no full backup precedes them.</summary>
    Gap,

    /// <summary>The changes from this revision on are unknown, because files have been lost.</summary>
    Missing,
}

/// <summary>One change of one key, or another line of <see cref="BackupArchive.ReadChangesAsync"/>. It holds no value and no password.</summary>
/// <param name="Kind">What has happened.</param>
/// <param name="History">See <see cref="RestorableSpan.History"/>.</param>
/// <param name="Revision">Of the change. The revision before it has the state without it.</param>
/// <param name="Time">The cluster's date at that revision.</param>
public sealed record ArchivedChange(ArchivedChangeKind Kind, string History, long Revision, DateTimeOffset Time)
{
    /// <summary>Who has made it; null: nobody was logged in, or the cluster has made it.</summary>
    public string? User { get; init; }

    /// <summary>The application that embeds a node has made it, which needs no login.</summary>
    public bool IsByApplication { get; init; }

    /// <summary>Empty if the change is not of a key.</summary>
    public ReadOnlyMemory<byte> Key { get; init; }

    /// <summary><see cref="Key"/> as UTF-8.</summary>
    public string KeyText => Encoding.UTF8.GetString(Key.Span);

    /// <summary>The lease of the version that was written or deleted; 0: none.</summary>
    public long Lease { get; init; }

    /// <summary>For people; empty if the change is of a key. It holds names that callers have chosen.</summary>
    public string Description { get; init; } = "";
}

/// <summary>Chooses changes in an archive. A change has to meet all that is set, and every bound is included.</summary>
public sealed record ArchivedChangeFilter
{
    /// <summary>Only changes of these keys; null: those of all keys, and of users and state machines too.</summary>
    public KeyRange? Keys { get; init; }

    /// <summary>The earliest time.</summary>
    public DateTimeOffset? Since { get; init; }

    /// <summary>The latest time.</summary>
    public DateTimeOffset? Until { get; init; }

    /// <summary>The first revision.</summary>
    public long? FromRevision { get; init; }

    /// <summary>The last revision.</summary>
    public long? ToRevision { get; init; }

    /// <summary>Null: all histories, one after the other.</summary>
    public string? History { get; init; }
}
