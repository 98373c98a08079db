using DEngine.Core.Persistence;

namespace DEngine.Core.StateMachine.Durable;

/// <summary>The directories of one durable state machine on a node's disk. Thread-safe.</summary>
internal interface IStateDirectories
{
    /// <summary>Returns the directories that exist, including those of earlier processes. A directory is always represented by the same object.</summary>
    IReadOnlyList<StateDirectory> List();

    /// <summary>Creates an empty directory with a random ID. It has <see cref="StateDirectory.IsBeingFilled"/> set before it is listed.</summary>
    /// <exception cref="IOException">The directory cannot be created.</exception>
    StateDirectory Create();

    /// <summary>Makes a directory and the names in it durable, and records on disk that a checkpoint may reference it.</summary>
    /// <exception cref="IOException">The directory is missing, or cannot be flushed.</exception>
    void Sync(StateDirectory directory);

    /// <summary>
    /// Records on disk, if possible, whether a sync of a directory has failed. A later process lists such a directory with
    /// <see cref="StateDirectory.Corruption"/> set.
    /// </summary>
    void SetSyncFailed(StateDirectory directory, bool hasFailed);

    /// <summary>Deletes a directory.</summary>
    /// <exception cref="IOException">The directory cannot be deleted, and stays listed.</exception>
    void Delete(StateDirectory directory);
}

/// <summary>A directory that holds one state of a durable state machine.</summary>
/// <param name="id">A random ID, so that the files of another node or another restore never have the same one.</param>
/// <param name="path">The path that is passed to the state machine.</param>
internal sealed class StateDirectory(ulong id, string path)
{
    private volatile bool _isBeingFilled;
    private volatile StorageDamagedException? _corruption;

    public ulong Id => id;

    public string Path => path;

    /// <summary>Whether a restore is writing to the directory. Thread-safe.</summary>
    public bool IsBeingFilled { get => _isBeingFilled; set => _isBeingFilled = value; }

    /// <summary>The corruption that has been found in the directory, or null. Thread-safe.</summary>
    public StorageDamagedException? Corruption { get => _corruption; set => _corruption = value; }

    /// <summary>Whether the next startup may need the directory, because a checkpoint may reference it.</summary>
    public bool IsReferenced { get; set; }

    /// <summary>How often this process has begun to delete the directory.</summary>
    public long DeletionAttempts { get; set; }

    /// <summary>Whether the deletion of the directory has begun.</summary>
    public bool IsDiscarded => DeletionAttempts > 0;

    /// <summary>Returns the <see cref="Corruption"/> of a directory whose sync failed in an earlier process.</summary>
    public static StorageDamagedException EarlierSyncFailure(string directory) =>
        new($"The directory {directory} could not be flushed to disk (fsync) before the last restart, or had another state than the majority.");
}
