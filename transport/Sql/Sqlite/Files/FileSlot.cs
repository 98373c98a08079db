namespace DEngine.Sqlite;

/// <summary>Holds the database file that a state machine currently uses. Only the event loop replaces it, while no command runs.</summary>
internal sealed class FileSlot : IDisposable
{
    private const int MaxConcurrentQueries = 64;

    private readonly FailedAttempt _failedAttempt = new();
    private readonly JsonIndexRepair _jsonIndexRepair = new();
    private volatile DatabaseFile? _file;
    private volatile bool _isDisposed;

    /// <summary>The check of the database that the node has found at startup, or null if it has found none.</summary>
    private IntegrityCheck? _integrityCheck;

    public DatabaseSettings Settings { get; } = new();

    public DatabaseWarnings Warnings { get; } = new();

    public DatabaseLock Lock { get; } = new();

    /// <summary>Limits the number of threads and connections that queries use.</summary>
    public SemaphoreSlim QueryLimit { get; } = new(MaxConcurrentQueries);

    public WaitingCallers Callers { get; } = new();

    public bool IsDisposed => _isDisposed;

    /// <summary>Gets the file, or null if the state machine still has its initial state, which needs none. Can be read from any thread.</summary>
    public DatabaseFile? Existing => _file;

    /// <summary>Gets the file. If the engine has not provided a directory, an empty database is created in a temporary one.</summary>
    public DatabaseFile Current => _file ?? SwitchTo(DatabaseSnapshotReader.CreateEmpty(DatabaseDirectory.CreateScratch(Settings.ScratchDirectory)));

    /// <summary>Discards uncommitted changes, and opens a directory that an earlier process may have written. It may be the current one.</summary>
    public DatabaseFile Open(DatabaseDirectory directory)
    {
        if (_file is null && !_isDisposed)
        {
            FileRebuild.RunIfNeeded(directory, Warnings);
            _integrityCheck = new IntegrityCheck(directory.DatabasePath, Warnings);
        }

        return SwitchTo(directory);
    }

    /// <summary>Discards uncommitted changes, and switches to the database in a directory.</summary>
    public DatabaseFile SwitchTo(DatabaseDirectory directory)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        _file?.Dispose();
        LibraryChange.Handle(directory, Settings.Library, Warnings);
        return _file = new DatabaseFile(directory, Settings, Warnings, _failedAttempt, _jsonIndexRepair, Lock);
    }

    /// <summary>
    /// Captures the published state. The first capture after a restart is normally taken to compare this replica with its peers.
    /// The integrity check starts when a capture has completed.
    /// </summary>
    public DatabaseSnapshotWriter Capture() => _file is { } file
        ? new DatabaseSnapshotWriter(file.Directory, file.Readers) { OnCompleted = () => _integrityCheck?.Start(file) }
        : new DatabaseSnapshotWriter(directory: null);

    /// <summary>Throws if a background thread has found a failure, and otherwise releases idle connections and the space that the disk needs.</summary>
    public void CheckHealth()
    {
        if (_file is not { } file) return;
        file.ThrowIfFailed();
        file.Pool.Trim();

        // A large trial grows the write-ahead log. Truncating the log for that reason would restart the trial again and again.
        if (!file.Writer.IsInTransaction && !Lock.HasOpenTransaction) file.ReleaseSpace();
    }

    public void Dispose()
    {
        _isDisposed = true;
        Lock.Stop();
        _file?.Dispose();
        _integrityCheck?.WaitUntilStopped();
    }
}
