namespace DEngine;

/// <summary>The <see cref="DEngineException.Code"/>s: stable, the same over HTTP.</summary>
public static class ErrorCodes
{
    /// <summary>The request can never succeed as it is.</summary>
    public const string InvalidRequest = "invalid_request";

    /// <summary>A key or value is longer than the configured limit.</summary>
    public const string TooLarge = "too_large";

    /// <summary>Too much is waiting already; nothing has happened.</summary>
    public const string Overloaded = "overloaded";

    /// <summary>No leader was found in time; nothing has happened.</summary>
    public const string NoLeader = "no_leader";

    /// <summary>This node cannot serve, as when it is starting or stopping; nothing has happened.</summary>
    public const string NotReady = "not_ready";

    /// <summary>The write may or may not have happened, or may yet.</summary>
    public const string UnknownOutcome = "unknown_outcome";

    /// <summary>The leader's disk has no room, or the store has reached its quota; nothing has happened.</summary>
    public const string StorageFull = "storage_full";

    /// <summary>A state machine of the application has halted; nothing has happened.</summary>
    public const string Halted = "halted";

    /// <summary>The cluster has not reached the feature level that the request needs: see <c>dengine upgrade</c>.</summary>
    public const string UpgradeRequired = "upgrade_required";

    /// <summary>The lease has ended, or never existed; nothing has happened.</summary>
    public const string LeaseNotFound = "lease_not_found";

    /// <summary>A lease with that id exists; nothing has happened.</summary>
    public const string LeaseExists = "lease_exists";

    /// <summary>A lock, a leadership or a place in the queue for one has ended with its lease or its key.</summary>
    public const string LockLost = "lock_lost";

    /// <summary>A put was to keep the value or lease of a key that does not exist; nothing has happened.</summary>
    public const string KeyNotFound = "key_not_found";

    /// <summary>The store no longer keeps the revision.</summary>
    public const string Compacted = "compacted";

    /// <summary>The store has not reached the revision.</summary>
    public const string FutureRevision = "future_revision";

    /// <summary>The cluster has accepted a loss or has been restored, so a revision that a watch has delivered may now stand for another change.</summary>
    public const string HistoryChanged = "history_changed";
}
