using DEngine.Core.Log;
using DEngine.Core.Scrub;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Persistence;

/// <summary>
/// Executes a node's log writes, one group commit per step. It decides the order of batches, which of them share a sync, whether the sync or the acknowledgment
/// comes first, which writes wait for disk space, and how the log shuts down. The owner decides on which thread and when steps run: a dedicated thread in
/// production, and the event queue in the simulator. Use it from one thread at a time.
/// <para>
/// The disk always holds a prefix of what was submitted: no batch is written before an older one (D9). The only exception is a drop, which removes
/// the oldest entries of the log once a durable snapshot covers them. While a batch waits for disk space, a later drop may overtake it in order to
/// free space (D7).
/// </para>
/// </summary>
internal sealed class LogWork
{
    /// <summary>The interval between periodic free space measurements, as a multiple of the retry interval for a full device.</summary>
    private const int RetriesPerSpaceCheck = 8;

    /// <summary>An amount of free space that exceeds what a log preallocates.</summary>
    private const long AmpleBytes = 64 << 20;

    private readonly ILogStorage _storage;
    private readonly LogWorkOptions _options;
    private readonly FlushSchedule _flush;
    private readonly ScrubSchedule _scrub;
    private readonly Queue<PersistBatch> _waiting = new();
    private readonly LogParts _parts = new();
    private readonly PersistBatch _part = new();
    private readonly LogFreeSpace _freeSpace;
    private TimeSpan _retryAt;
    private TimeSpan _nextSpaceCheckAt;
    private long _lastAdded;
    private long _triedDrop;
    private long _droppedForSpaceBefore;
    private long _earlyTruncationTicket;
    private long _committed;
    private bool _isRejected;
    private bool _isRejectedDespiteFreeSpace;
    private bool _isStopping;
    private bool _hasGivenUp;

    /// <param name="storage">A storage that is already open. The caller keeps ownership of it.</param>
    /// <param name="options">The limits.</param>
    /// <param name="now">The current time.</param>
    public LogWork(ILogStorage storage, LogWorkOptions options, TimeSpan now)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        _storage = storage;
        _options = options;
        _freeSpace = new LogFreeSpace(storage, options);

        // Measure now, because the free space is reported as a metric and a follower may write nothing for a long time.
        _freeSpace.Measure();
        _flush = new FlushSchedule(options.Flush);
        _scrub = new ScrubSchedule(options.Scrub, now);
    }

    /// <summary>
    /// The thread for background syncs. If it is null, or the log is not an <see cref="IBackgroundSync"/>, a sync blocks the writes after it.
    /// </summary>
    internal ISyncThread? SyncThread { get; init; }

    /// <summary>The start time of the most recent sync: when its step began, or when the background sync began.</summary>
    internal TimeSpan SyncBeganAt { get; private set; }

    /// <summary>
    /// Gets the device's free space at the last measurement, in bytes. It is 0 while the device rejects a write despite reporting ample space, as when it has
    /// no inodes left or a quota is exceeded. The node must not promise that deletions succeed in that case.
    /// </summary>
    public long FreeBytes => _isRejected && _isRejectedDespiteFreeSpace && _freeSpace.FreeBytes != long.MaxValue ? 0 : _freeSpace.FreeBytes;

    /// <summary>Gets whether there was no disk space for the next batch, or more commands would leave none for the next snapshot.</summary>
    public bool IsFull { get; private set; }

    /// <summary>Gets the number of entries that have been written but not synced.</summary>
    public int BufferedEntries => _flush.BufferedEntries;

    /// <summary>Gets the number of batches that have not been written yet.</summary>
    public int Waiting => _waiting.Count;

    /// <summary>Gets the index before which entries were last dropped, or 0 if none have been dropped since startup.</summary>
    public long DroppedBefore { get; private set; }

    /// <summary>
    /// Gets whether a stop has no work left: either everything has been written, or the disk is still full and the rest was abandoned. If so, call
    /// <see cref="Finish"/>.
    /// </summary>
    public bool IsOver => _isStopping && (_waiting.Count == 0 || _hasGivenUp);

    /// <summary>Gets the time of the next <see cref="Step"/>, or null if no step is needed until a batch is added.</summary>
    public TimeSpan? NextAt
    {
        get
        {
            if (IsOver) return null;
            if (IsSyncDone) return TimeSpan.MinValue;
            TimeSpan? write = _waiting.Count > 0 && !_isRejected ? TimeSpan.MinValue : IsFull ? _retryAt : null;

            // Measure the free space on a timer, because other programs change it, and a node that rejects commands has no write that would notice.
            if (write is null && FreeBytes != long.MaxValue) write = _nextSpaceCheckAt;
            return write is null || _flush.Deadline < write ? _flush.Deadline : write;
        }
    }

    /// <summary>Gets the time of the next <see cref="Scrub"/>, or null if none is scheduled.</summary>
    public TimeSpan? NextScrubAt => _isStopping ? null : _scrub.NextAt;

    private bool IsSyncDone => _flush.IsSyncing && SyncThread!.IsDone;

    /// <summary>Takes ownership of a batch. Batches must be added in ticket order.</summary>
    public void Add(PersistBatch batch)
    {
        ArgumentNullException.ThrowIfNull(batch);
        Invariant.Holds(batch.Ticket > _lastAdded, "batches are written in the order of their tickets (D9)", batch.Ticket, _lastAdded);
        Invariant.Holds(!_isStopping, "nothing is submitted to a log that is stopping");
        _lastAdded = batch.Ticket;
        _waiting.Enqueue(batch);
        _freeSpace.OnAdded(batch);
        if (_isRejected && (batch.TruncateFrom is not null || (batch.DropBefore is not null && FindDrop() > _triedDrop))) _retryAt = TimeSpan.MinValue;
    }

    public bool IsDue(TimeSpan now) => !IsOver && (NextAt <= now || _flush.IsDue(now));

    public bool IsScrubDue(TimeSpan now) => NextScrubAt <= now;

    /// <summary>
    /// Does the next step: a sync of acknowledged data if one is needed, and otherwise one group commit. A batch whose ticket has been returned is not accessed
    /// again.
    /// </summary>
    /// <exception cref="IOException">The device failed. Nothing can be assumed about data that was not durable yet.</exception>
    public LogStep Step(TimeSpan now)
    {
        if (IsSyncDone || _flush.IsOverdue(now) || _flush.IsDue(now)) return new LogStep(0, Synced: StepSync(now), Refused: false);
        if (IsFull) _freeSpace.Measure();
        if (now >= _nextSpaceCheckAt)
        {
            _freeSpace.MeasurePeriodically();
            _nextSpaceCheckAt = now + (_options.FullRetryInterval * RetriesPerSpaceCheck);
        }

        if (_waiting.Count == 0)
        {
            CheckFreeSpace(now);
            return default;
        }

        long ticket = 0;
        long bytes = 0;
        bool isRejected = false;
        while (!isRejected && bytes < _options.WriteBytesMax && _waiting.TryPeek(out PersistBatch? batch))
        {
            // Read the ticket before the batch is returned to the node.
            long next = batch.Ticket;
            isRejected = !TryWrite(batch, ref bytes, now);
            if (isRejected)
            {
                if (!TryTruncateEarly(now)) break;
                isRejected = false;
                continue;
            }

            _waiting.Dequeue();
            ticket = next;
        }

        _isRejected = isRejected;
        if (isRejected) _hasGivenUp |= _isStopping;
        bool syncs = _flush.MustSyncFirst;
        if (syncs)
        {
            SyncBeganAt = now;
            Sync();
        }

        CheckFreeSpace(now);
        return new LogStep(ticket, syncs, isRejected);
    }

    /// <summary>Rereads and verifies the next piece of the log. See <see cref="ILogStorage.Scrub"/>.</summary>
    /// <exception cref="IOException">The device failed.</exception>
    public ScrubStep Scrub(TimeSpan now)
    {
        ScrubStep step = _storage.Scrub(_scrub.PieceBytes);
        _scrub.OnStep(step, now);
        return step;
    }

    /// <summary>
    /// Starts stopping, after which no batch may be added. The waiting batches are still written. A batch without disk space is tried once more, and is then
    /// abandoned with all later batches, so that the stop completes.
    /// </summary>
    /// <param name="committed">The commit index, as in <see cref="PersistBatch.Committed"/>, as of the last batch or later.</param>
    public void BeginStop(long committed = 0)
    {
        _isStopping = true;
        _committed = committed;
        _retryAt = TimeSpan.MinValue;
    }

    /// <summary>
    /// Shuts the log down cleanly. Call it when <see cref="IsOver"/> is true. Abandoned batches were never acknowledged, so no acknowledged data is lost.
    /// </summary>
    /// <returns>False if there was no disk space for the clean shutdown record, which may then be partly written.</returns>
    /// <exception cref="IOException">The device failed.</exception>
    public bool Finish()
    {
        Invariant.Holds(IsOver, "a log is finished only when no work remains");
        try
        {
            // Record the commit index only if nothing was abandoned, because abandoned batches may contain committed entries.
            if (_waiting.Count == 0 && _committed > 0) _storage.Write(new PersistBatch { Committed = _committed });
            _storage.Finish();
            return true;
        }
        catch (DiskFullException)
        {
            // Nothing is lost without the record. The next startup treats the shutdown as a crash.
            return false;
        }
    }

    /// <summary>Starts or ends the sync of acknowledged data.</summary>
    /// <returns>True if the sync has ended.</returns>
    private bool StepSync(TimeSpan now)
    {
        if (!_flush.IsSyncing) SyncBeganAt = now;
        if (SyncThread is null || _storage is not IBackgroundSync log)
        {
            Sync();
        }
        else if (_flush.IsSyncing)
        {
            log.EndSync();
            _flush.OnSyncEnded();
        }
        else
        {
            log.BeginSync(SyncThread);
            _flush.OnSyncBegun();
        }

        return !_flush.IsSyncing;
    }

    /// <summary>Determines whether the log is now full, so that the node frees space with a snapshot and admits no more commands in the meantime.</summary>
    private void CheckFreeSpace(TimeSpan now)
    {
        _freeSpace.MeasureIfNeeded();

        // The order matters: evaluating the free space first also asks a log that had a rejected write to release what space it can.
        IsFull = _freeSpace.IsFull || _isRejected;
        if (IsFull) _retryAt = now + _options.FullRetryInterval;
    }

    /// <summary>Writes a batch, in as many parts as its size requires. After a full disk, it resumes where it stopped.</summary>
    private bool TryWrite(PersistBatch batch, ref long bytes, TimeSpan now)
    {
        for (_parts.Begin(batch, _options.WriteBytesMax); !_parts.IsDone; _parts.OnWritten())
        {
            PersistBatch part = _parts.Current;
            while (true)
            {
                bool isAdmitted = _freeSpace.Admits(part, _parts.CurrentBytes, batch.AddsNoData);
                if (isAdmitted && TryWritePart(part)) break;
                _isRejectedDespiteFreeSpace = isAdmitted && _storage.FreeBytes - _parts.CurrentBytes > AmpleBytes;
                if (!TryFreeSpace()) return false;
            }

            _flush.OnWritten(part, now);
            bytes += _parts.CurrentBytes;
            _freeSpace.OnWritten(_parts.CurrentBytes);
            if (part.DropBefore is not null) _freeSpace.Measure();
            DroppedBefore = Math.Max(DroppedBefore, part.DropBefore ?? 0);

            // After the entries that replace corrupted ones, sync before the rest of the batch is written, so that the repair is durable first.
            if (_parts.ClosesGap) Sync();
        }

        return true;
    }

    private bool TryWritePart(PersistBatch part)
    {
        try
        {
            _storage.Write(part);
            return true;
        }
        catch (DiskFullException)
        {
            return false;
        }
    }

    /// <summary>
    /// Applies the truncation of the latest waiting batch whose truncation would remove everything that the earlier waiting batches write, so that those
    /// batches need not be written at all. The disk is then in the state with which that batch begins, which is still a prefix of what was submitted. The
    /// tickets of the skipped batches complete with that batch's ticket.
    /// </summary>
    /// <returns>True if the log was truncated. The write is then worth retrying, because drops may now go further.</returns>
    private bool TryTruncateEarly(TimeSpan now)
    {
        _part.Reset();
        long lowest = long.MaxValue;
        long until = 0;
        long wanted = 0;
        long dropped = 0;
        HardState? hardState = null;
        foreach (PersistBatch batch in _waiting) wanted = Math.Max(wanted, batch.DropBefore ?? 0);
        foreach (PersistBatch batch in _waiting)
        {
            if (batch.Fills.Count > 0) break;
            hardState = batch.HardState ?? hardState;
            long from = batch.TruncateFrom ?? long.MaxValue;
            if (from <= lowest && from != long.MaxValue)
            {
                until = batch.Ticket;
                (_part.TruncateFrom, _part.RestartsAfter) = (from, batch.RestartsAfter);
                _part.HardState = hardState;

                // Include only the drops of earlier batches, because a batch's own drop is written with that batch. A drop beyond the truncation
                // point is left out. It occurs when a snapshot replaces the whole log, and the node then requests that drop again.
                _part.DropBefore = dropped > 0 && dropped <= from ? dropped : null;
            }

            dropped = Math.Max(dropped, batch.DropBefore ?? 0);
            lowest = Math.Min(lowest, LowestIndex(batch));

            // The end of a recovery must be written with its own batch, so that batch is never skipped (Y2).
            if (batch.Recovery is not null) break;
        }

        // Truncating early is useless if it saves no write and lets no drop go further, because the log is append-only.
        if (until <= _earlyTruncationTicket || (until == _waiting.Peek().Ticket && wanted <= _part.TruncateFrom)) return false;
        if (!TryWritePart(_part)) return false;
        _parts.Forget();
        _earlyTruncationTicket = until;
        _droppedForSpaceBefore = 0;
        _flush.OnWritten(_part, now);
        while (_waiting.Peek().Ticket < until) _waiting.Dequeue();
        return true;
    }

    /// <summary>Executes the furthest waiting drop ahead of the batches that precede it.</summary>
    /// <returns>True if something was dropped, so that the write is worth retrying.</returns>
    private bool TryFreeSpace()
    {
        long drop = FindDrop();
        _triedDrop = Math.Max(_triedDrop, drop);
        if (drop <= _droppedForSpaceBefore) return false;
        _part.Reset();
        _part.DropBefore = drop;
        if (!TryWritePart(_part)) return false;
        _droppedForSpaceBefore = drop;
        _freeSpace.Measure();
        DroppedBefore = Math.Max(DroppedBefore, drop);
        return true;
    }

    /// <summary>
    /// Returns how far the waiting drops may go immediately: no further than the lowest index that any earlier batch writes or truncates. From that index on,
    /// the entries on disk may differ from what the snapshot covers, and without their predecessors they would be mistaken for the entries that follow the
    /// snapshot.
    /// </summary>
    private long FindDrop()
    {
        long found = 0;
        long limit = long.MaxValue;
        foreach (PersistBatch batch in _waiting)
        {
            if (batch.DropBefore is { } before) found = Math.Max(found, Math.Min(before, limit));
            limit = Math.Min(limit, LowestIndex(batch));
        }

        return found;
    }

    private long LowestIndex(PersistBatch batch)
    {
        long lowest = batch.TruncateFrom is { } from && batch.Ticket != _earlyTruncationTicket ? from : long.MaxValue;
        if (batch.Fills.Count > 0) lowest = Math.Min(lowest, batch.Fills[0].Index);
        return batch.EntryCount > 0 ? Math.Min(lowest, batch.Entries[0].Index) : lowest;
    }

    private void Sync()
    {
        _storage.Sync();
        _flush.OnSynced();
    }
}
