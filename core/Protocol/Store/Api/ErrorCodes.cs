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

    /// <summary>The node has no such service, or the service has no such message for this caller; nothing has happened.</summary>
    public const string NotFound = "not_found";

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

    /// <summary>The cluster cannot tell exactly which revision it had at the time.</summary>
    public const string TimeUnavailable = "time_unavailable";

    /// <summary>The cluster has accepted a loss or has been restored, so a revision that a watch has delivered may now stand for another change.</summary>
    public const string HistoryChanged = "history_changed";

    /// <summary>The cluster requires a login, and the caller has none that is valid; nothing has happened.</summary>
    public const string Unauthenticated = "unauthenticated";

    /// <summary>The caller's roles do not allow the request; nothing has happened.</summary>
    public const string PermissionDenied = "permission_denied";

    /// <summary>A user of that name exists.</summary>
    public const string UserExists = "user_exists";

    /// <summary>No user has that name.</summary>
    public const string UserNotFound = "user_not_found";

    /// <summary>A role of that name exists.</summary>
    public const string RoleExists = "role_exists";

    /// <summary>No role has that name.</summary>
    public const string RoleNotFound = "role_not_found";

    /// <summary>The user does not have the role.</summary>
    public const string RoleNotGranted = "role_not_granted";

    /// <summary>The role has no permission on exactly that key or range.</summary>
    public const string PermissionNotGranted = "permission_not_granted";

    /// <summary>Authentication cannot be turned on without the user root.</summary>
    public const string RootUserMissing = "root_user_missing";

    /// <summary>Authentication cannot be turned on until the user root has the role root.</summary>
    public const string RootRoleMissing = "root_role_missing";

    /// <summary>The user root keeps the role root while authentication is on.</summary>
    public const string RootRequired = "root_required";

    /// <summary>There is no login while authentication is off.</summary>
    public const string AuthNotEnabled = "auth_not_enabled";
}
