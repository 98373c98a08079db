namespace DEngine;

/// <summary>Defines the values of <see cref="DEngineException.Code"/>. The codes are stable across releases, and the HTTP API uses the same ones.</summary>
public static class ErrorCodes
{
    /// <summary>The request is invalid, and cannot succeed unless it is changed.</summary>
    public const string InvalidRequest = "invalid_request";

    /// <summary>A key, a value, or the request or its result exceeds a size limit.</summary>
    public const string TooLarge = "too_large";

    /// <summary>The node is overloaded, for example because too many requests are pending. The request had no effect.</summary>
    public const string Overloaded = "overloaded";

    /// <summary>No leader was found before the timeout. The request had no effect.</summary>
    public const string NoLeader = "no_leader";

    /// <summary>The node cannot serve requests, for example because it is starting or stopping. The request had no effect.</summary>
    public const string NotReady = "not_ready";

    /// <summary>The outcome of the write is unknown: it may or may not have been applied, and may still be applied later.</summary>
    public const string UnknownOutcome = "unknown_outcome";

    /// <summary>The leader's disk is full, or the store has reached its quota. The request had no effect.</summary>
    public const string StorageFull = "storage_full";

    /// <summary>One of the application's state machines has halted: it stopped applying commands after a fault. The request had no effect.</summary>
    public const string Halted = "halted";

    /// <summary>The node has no such service, or the service has no such command, query or event that this caller can use. The request had no effect.</summary>
    public const string NotFound = "not_found";

    /// <summary>
    /// The request requires a higher feature level (set of formats and commands) than the cluster has. The <c>dengine upgrade</c> command increases the level.
    /// </summary>
    public const string UpgradeRequired = "upgrade_required";

    /// <summary>The lease has expired, was revoked, or never existed. The request had no effect.</summary>
    public const string LeaseNotFound = "lease_not_found";

    /// <summary>A lease with that ID already exists. The request had no effect.</summary>
    public const string LeaseExists = "lease_exists";

    /// <summary>A lock, a leadership, or a place in the queue for one was lost, because its lease ended or its key was deleted.</summary>
    public const string LockLost = "lock_lost";

    /// <summary>A put tried to keep the value or lease of a key that does not exist. The request had no effect.</summary>
    public const string KeyNotFound = "key_not_found";

    /// <summary>The requested revision has been compacted, and is no longer available.</summary>
    public const string Compacted = "compacted";

    /// <summary>The requested revision is later than the store's current revision.</summary>
    public const string FutureRevision = "future_revision";

    /// <summary>
    /// A request specified a point in time instead of a revision, and the cluster cannot determine exactly which revision the store had then.
    /// </summary>
    public const string TimeUnavailable = "time_unavailable";

    /// <summary>
    /// The cluster was restored from a backup or continued without lost log entries, so a revision that a watch has delivered may now refer to a different
    /// change.
    /// </summary>
    public const string HistoryChanged = "history_changed";

    /// <summary>The cluster requires authentication, and the caller has no valid credentials. The request had no effect.</summary>
    public const string Unauthenticated = "unauthenticated";

    /// <summary>The caller's roles do not permit the request. The request had no effect.</summary>
    public const string PermissionDenied = "permission_denied";

    /// <summary>A user with that name already exists.</summary>
    public const string UserExists = "user_exists";

    /// <summary>No user with that name exists.</summary>
    public const string UserNotFound = "user_not_found";

    /// <summary>A role with that name already exists.</summary>
    public const string RoleExists = "role_exists";

    /// <summary>No role with that name exists.</summary>
    public const string RoleNotFound = "role_not_found";

    /// <summary>The user does not have the role.</summary>
    public const string RoleNotGranted = "role_not_granted";

    /// <summary>The role has no permission on exactly that key or range.</summary>
    public const string PermissionNotGranted = "permission_not_granted";

    /// <summary>Authentication cannot be enabled until the <c>root</c> user exists.</summary>
    public const string RootUserMissing = "root_user_missing";

    /// <summary>Authentication cannot be enabled until the <c>root</c> user has the <c>root</c> role.</summary>
    public const string RootRoleMissing = "root_role_missing";

    /// <summary>The <c>root</c> user must exist and keep the <c>root</c> role while authentication is enabled.</summary>
    public const string RootRequired = "root_required";

    /// <summary>The caller tried to authenticate, but authentication is disabled.</summary>
    public const string AuthNotEnabled = "auth_not_enabled";
}
