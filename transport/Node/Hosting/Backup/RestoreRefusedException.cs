namespace DEngine.Directories;

/// <summary>Why a backup is refused before anything is written.</summary>
internal enum RestoreRefusal
{
    /// <summary>The file is not what was written, or is no backup.</summary>
    Damaged,

    /// <summary>The file is a snapshot of etcd.</summary>
    OfEtcd,

    /// <summary>This program cannot use what the file holds, such as a newer feature level.</summary>
    Unusable,

    /// <summary>The backup's revision cannot be bumped by so much.</summary>
    Bump,
}

/// <summary>Nothing was restored. Commands turn the cause into an exit code, and applications get the exception that was released for it.</summary>
internal sealed class RestoreRefusedException(RestoreRefusal cause, string file, string reason) : IOException(reason)
{
    public RestoreRefusal Cause => cause;

    public string File => file;
}
