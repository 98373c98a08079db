namespace DEngine.Directories;

/// <summary>The reason why a backup is rejected before anything is written.</summary>
internal enum RestoreRejection
{
    /// <summary>The file is corrupted, or is not a backup.</summary>
    Corrupted,

    /// <summary>The file is a snapshot of etcd.</summary>
    OfEtcd,

    /// <summary>This release cannot use the file's contents, for example because they have a newer feature level.</summary>
    Unusable,

    /// <summary>The backup's revision cannot be bumped by the requested amount.</summary>
    Bump,
}

/// <summary>
/// The exception that is thrown when a backup is rejected, and nothing was restored. CLI commands turn the cause into an exit code, and applications get the
/// exception that the public API specifies for that cause.
/// </summary>
internal sealed class RestoreRejectedException(RestoreRejection cause, string file, string reason) : IOException(reason)
{
    public RestoreRejection Cause => cause;

    public string File => file;
}
