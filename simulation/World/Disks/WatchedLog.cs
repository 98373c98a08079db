using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Logs;
using DEngine.Simulation.Oracle;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.World.Disks;

/// <summary>
/// A wrapper around a node's log that independently counts what has been written and not synced. The log worker's own accounting is checked against it.
/// </summary>
internal sealed class WatchedLog(
    ILogStorage log, SimulatedDisk disk, WriteOrderChecker order, SyncChecker syncs, LogFileChecker files, GroupCommitChecker groups,
    Action<PersistBatch> onWritten) : ILogStorage, IBackgroundSync
{
    /// <summary>
    /// Whether the last write that reached the segment contained records and succeeded. A write that a full disk rejects may leave zeros, which need no sync.
    /// </summary>
    private bool _endsWithRecords;

    /// <summary>The number of entries that the background sync covers.</summary>
    private int _syncingEntries;
    private bool _isWrittenSinceBegin;

    /// <summary>Entries written and not synced.</summary>
    public int UnsyncedEntries { get; private set; }

    /// <summary>Whether anything has been written and not synced.</summary>
    public bool IsDirty { get; private set; }

    /// <summary>Whether the unsynced data includes a vote or a membership entry, neither of which a node may ever forget.</summary>
    public bool HasUnsyncedPromise { get; private set; }

    public WriteOrderChecker Order => order;

    public GroupCommitChecker Groups => groups;

    public long FreeBytes => log.FreeBytes;

    public void GiveBack()
    {
        log.GiveBack();
        files.OnSpaceReleased();
    }

    public LogRecovery Open(Action<Entry> onEntry, LogPosition snapshot = default) => log.Open(onEntry, snapshot);

    public void Write(PersistBatch batch)
    {
        order.OnWrite(batch);
        bool hasRecords = batch is not { HardState: null, TruncateFrom: null, Recovery: null, EntryCount: 0, Fills.Count: 0 };
        _endsWithRecords &= !hasRecords && batch.DropBefore is null;
        files.BeginWrite();
        try
        {
            log.Write(batch);
        }
        catch (DiskFullException)
        {
            files.OnRejected(batch);
            throw;
        }

        files.OnWritten(batch);
        groups.OnWritten(batch);
        _endsWithRecords |= hasRecords;
        onWritten(batch);
        if (batch.HardState is { } vote && !IsDurableInCopy(vote)) syncs.OnVoteWritten();
        UnsyncedEntries += batch.EntryCount;
        IsDirty = _isWrittenSinceBegin = true;
        HasUnsyncedPromise |= batch.HardState is not null;
        foreach (ref readonly Entry entry in batch.Entries) HasUnsyncedPromise |= entry.Kind == EntryKind.Membership;
    }

    public void Sync()
    {
        groups.OnSync(isInBackground: false);
        log.Sync();
        OnSynced();
        files.OnSynced(isFinished: false);
    }

    public void BeginSync(ISyncThread thread)
    {
        groups.OnSync(isInBackground: true);
        files.OnSyncBegun();
        (_syncingEntries, _isWrittenSinceBegin) = (UnsyncedEntries, false);
        ((IBackgroundSync)log).BeginSync(thread);
    }

    public void EndSync()
    {
        ((IBackgroundSync)log).EndSync();
        groups.OnSyncEnded();
        files.OnSyncEnded();
        UnsyncedEntries -= _syncingEntries;
        if (!_isWrittenSinceBegin) OnSynced();
    }

    public void Finish()
    {
        log.Finish();
        OnSynced();
        files.OnSynced(isFinished: true);
    }

    public ScrubStep Scrub(int bytesMax) => log.Scrub(bytesMax);

    public void Dispose() => log.Dispose();

    /// <summary>A write on a full disk may sync the vote copy itself, or may repeat a vote that an early truncation has written.</summary>
    private bool IsDurableInCopy(HardState vote) =>
        VoteCopy.Read(disk)?.Vote == vote && TargetedCorruption.ReadDurable(disk, repairBytesMax: 0).Copy?.Vote == vote;

    private void OnSynced()
    {
        if (_endsWithRecords && disk.IsLastUnsynced(".log"))
            throw new ViolationException("DUR a sync of the log has returned, but its last segment is not synced");
        syncs.OnLogSynced();
        UnsyncedEntries = 0;
        IsDirty = HasUnsyncedPromise = _endsWithRecords = false;
    }
}
