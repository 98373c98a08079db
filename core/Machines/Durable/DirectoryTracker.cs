using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using DEngine.Core.Persistence;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Durable;

/// <summary>
/// Tracks what uses each directory of a durable state machine, and schedules the deletion of unused ones. Use it only on the event loop, unless a member says
/// otherwise.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "MachineManager disposes of a finished job, and a checkpoint disposes of its capture.")]
internal sealed class DirectoryTracker(IStateDirectories directories)
{
    private readonly List<TrackedCapture> _captures = [];
    private DirectoryDeletion? _deletion;
    private SyncCapture? _sync;

    /// <summary>The directory that only the checkpoint in progress references, or null.</summary>
    private StateDirectory? _newlyReferenced;

    /// <summary>The directory that the state machine was last told to use, or null.</summary>
    public StateDirectory? Current { get; private set; }

    /// <summary>
    /// Makes a directory the current one. Call it before the state machine opens a directory, even the current one, because opening closes the files that a
    /// pending sync uses.
    /// </summary>
    public void SwitchTo(StateDirectory directory)
    {
        Invariant.Holds(!directory.IsDiscarded, "a directory whose deletion has begun is never opened (U16)", directory.Path, directory.DeletionAttempts);
        _sync?.MarkSuperseded();
        Current = directory;
    }

    /// <summary>Forgets the corruption of a directory that an operator has adopted.</summary>
    public void Adopt(StateDirectory directory)
    {
        directory.Corruption = null;
        directories.SetSyncFailed(directory, hasFailed: false);
    }

    /// <summary>Keeps the current directory from being opened again, even after a restart, without writing to its files.</summary>
    public void MarkUnusable(StorageDamagedException cause)
    {
        Current!.Corruption = cause;
        directories.SetSyncFailed(Current, hasFailed: true);
    }

    public StateDirectory? Find(ulong id) => directories.List().FirstOrDefault(directory => directory.Id == id && !directory.IsDiscarded);

    /// <summary>Begins a restore in a new directory. Thread-safe.</summary>
    public DirectoryRestore BeginRestore(IDurableStateMachine machine)
    {
        StateDirectory directory = directories.Create();
        try
        {
            IStateRestore state = machine.BeginRestore(directory.Path) ?? throw new InvalidOperationException("BeginRestore has returned null.");
            return new DirectoryRestore(directory, state);
        }
        catch
        {
            directory.IsBeingFilled = false;
            throw;
        }
    }

    /// <summary>Keeps the current directory until a capture is disposed of, and notes any corruption that the capture finds.</summary>
    public IStateCapture Track(IStateCapture capture)
    {
        if (Current is not { } directory) return capture;
        _captures.RemoveAll(static tracked => tracked.IsDisposed);
        _captures.Add(new TrackedCapture(directory, capture));
        return _captures[^1];
    }

    /// <summary>Returns a capture without pieces, which makes the current directory durable when it is read.</summary>
    /// <param name="sync">The result of <see cref="IDurableStateMachine.BeginSync"/>.</param>
    public IStateCapture BeginSync(Action sync)
    {
        StateDirectory directory = Current!;
        _newlyReferenced = directory.IsReferenced ? null : directory;
        directory.IsReferenced = true;
        _sync = new SyncCapture(directories, directory, sync);
        return Track(_sync);
    }

    /// <summary>Releases the reference of a checkpoint that was abandoned because its sync failed.</summary>
    /// <returns>False if the state machine has reopened or replaced its files since the sync began.</returns>
    public bool OnSyncFailed()
    {
        _newlyReferenced?.IsReferenced = false;
        _newlyReferenced = null;
        return _sync is { IsSuperseded: false };
    }

    /// <summary>Releases the directories of earlier checkpoints, which no startup needs once the node has saved a running replica.</summary>
    /// <param name="referenced">The ID of the directory that the new checkpoint references, or null if it contains the state.</param>
    public void OnSaved(ulong? referenced)
    {
        foreach (StateDirectory directory in directories.List()) directory.IsReferenced = directory.Id == referenced;
    }

    /// <summary>Asserts that the open directory is kept, and so is the one with the replica's last good state.</summary>
    /// <param name="lastGood">The ID of the directory from which the replica would recover, or null if it is not known or that state is elsewhere.</param>
    public void CheckInvariants(ulong? lastGood)
    {
        foreach (StateDirectory directory in directories.List())
        {
            bool isNeeded = directory == Current || directory.IsReferenced;
            Invariant.Holds(!(isNeeded && directory.IsDiscarded), "an open or referenced directory is never deleted (U16)", directory.Path, Current?.Path);
            bool isProtected = directory.Id != lastGood || directory.IsReferenced;
            Invariant.Holds(isProtected, "the directory of the last good state counts as referenced (U16)", directory.Path, Current?.Path);
        }
    }

    /// <summary>Returns a job that deletes an unused directory, or null if there is none or the previous job has not ended.</summary>
    public DirectoryDeletion? BeginDeletion()
    {
        if (_deletion is { IsDone: false }) return null;
        _captures.RemoveAll(static tracked => tracked.IsDisposed);

        // A directory that could not be deleted goes last, so that it does not block the others.
        if (directories.List().Where(IsUnused).MinBy(static directory => directory.DeletionAttempts) is not { } unused) return null;
        unused.DeletionAttempts++;
        return _deletion = new DirectoryDeletion(directories, unused);
    }

    private bool IsUnused(StateDirectory directory) =>
        directory != Current && directory is { IsBeingFilled: false, IsReferenced: false } && !_captures.Exists(tracked => tracked.Directory == directory);

    private sealed class TrackedCapture(StateDirectory directory, IStateCapture capture) : IStateCapture
    {
        private volatile bool _isDisposed;

        public StateDirectory Directory => directory;

        public bool IsDisposed => _isDisposed;

        public bool WriteNext(IBufferWriter<byte> output)
        {
            try
            {
                return capture.WriteNext(output);
            }
            catch (StorageDamagedException corruption)
            {
                directory.Corruption = corruption;
                throw;
            }
        }

        public void Dispose()
        {
            Quietly.Dispose(capture);
            _isDisposed = true;
        }
    }

    private sealed class SyncCapture(IStateDirectories directories, StateDirectory directory, Action sync) : IStateCapture
    {
        private volatile bool _isSuperseded;

        public bool IsSuperseded => _isSuperseded;

        public void MarkSuperseded() => _isSuperseded = true;

        public bool WriteNext(IBufferWriter<byte> output)
        {
            try
            {
                sync();
                directories.Sync(directory);
                return false;
            }
            catch (Exception failure) when (IsCorruption(failure))
            {
                // After a failed fsync, the operating system may drop the data and still let the next fsync succeed, even in another process.
                directories.SetSyncFailed(directory, hasFailed: true);
                throw new StorageDamagedException($"The directory {directory.Path} could not be flushed to disk (fsync). {failure.Message}");
            }
        }

        public void Dispose()
        {
        }

        /// <summary>
        /// Returns whether a failed sync indicates corruption. Reopening the directory may close or delete a file that the sync needs, as a database does with
        /// its write-ahead log, but that loses no data.
        /// </summary>
        private bool IsCorruption(Exception failure) =>
            _isSuperseded ? failure is IOException and not (DiskFullException or FileNotFoundException) : failure is not DiskFullException;
    }
}
