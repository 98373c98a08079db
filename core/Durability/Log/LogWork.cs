using System.ComponentModel;
using DEngine.Core.Log;
using DEngine.Core.Scrub;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Persistence;

/// <summary>
/// Does what a node asks of its log, one group commit a step: the order of batches, what shares a sync, whether the sync or the acknowledgement comes first,
/// what waits for room and what does not, and how it ends. The owner decides on which thread and when: in production a thread of its own, in the simulator the
/// event queue. One thread at a time.
/// <para>What is on disk is at all times a prefix of what was submitted: no batch is written before an older one (D9). The one exception is a drop, which only
/// forgets what a durable snapshot covers: while a batch waits for room, a later drop overtakes it (D7).</para>
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class LogWork
{
    /// <summary>So many intervals of a full device pass between two looks at one that is not.</summary>
    private const int RetriesPerLook = 8;

    /// <summary>More than a log takes ahead of use.</summary>
    private const long AmpleBytes = 64 << 20;

    private readonly ILogStorage _storage;
    private readonly LogWorkOptions _options;
    private readonly FlushSchedule _flush;
    private readonly ScrubSchedule _scrub;
    private readonly Queue<PersistBatch> _waiting = new();
    private readonly LogParts _parts = new();
    private readonly PersistBatch _part = new();
    private readonly LogRoom _room;
    private TimeSpan _retryAt;
    private TimeSpan _lookAt;
    private long _lastAdded;
    private long _triedDrop;
    private long _madeRoomBefore;
    private long _cutTicket;
    private long _committed;
    private bool _isRefused;
    private bool _isRefusedDespiteRoom;
    private bool _isStopping;
    private bool _hasGivenUp;

    /// <param name="storage">Opened already. Stays the caller's.</param>
    /// <param name="options">Limits.</param>
    /// <param name="now">The instant of the start.</param>
    public LogWork(ILogStorage storage, LogWorkOptions options, TimeSpan now)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        _storage = storage;
        _options = options;
        _room = new LogRoom(storage, options);

        // A follower may write nothing for a long time, and its free space is a metric.
        _room.Look();
        _flush = new FlushSchedule(options.Flush);
        _scrub = new ScrubSchedule(options.Scrub, now);
    }

    /// <summary>Null: a sync that is due holds up the writes behind it. So it does with a log that is no <see cref="IBackgroundSync"/>.</summary>
    internal ISyncThread? SyncThread { get; init; }

    /// <summary>Of the last step that has synced: when the step began, or the sync in the background.</summary>
    internal TimeSpan SyncBeganAt { get; private set; }

    /// <summary>
    /// Bytes that the device had free when it was looked at last. None while it refuses a write for which it claims ample room, as it does without inodes or
    /// over a quota: the node must not promise that deletions pass then.
    /// </summary>
    public long FreeBytes => _isRefused && _isRefusedDespiteRoom && _room.FreeBytes != long.MaxValue ? 0 : _room.FreeBytes;

    /// <summary>There was no room for the batch that is next, or there will be none for the next snapshot if more commands come.</summary>
    public bool IsFull { get; private set; }

    /// <summary>Entries written and not synced at this moment.</summary>
    public int BufferedEntries => _flush.BufferedEntries;

    /// <summary>Batches that have not been written yet.</summary>
    public int Waiting => _waiting.Count;

    /// <summary>Where the log begins for what was dropped last; 0: nothing has been since the start.</summary>
    public long DroppedBefore { get; private set; }

    /// <summary>Nothing is left to do: everything has been written, or a stop has given up on a disk that stays full. Call <see cref="Finish"/>.</summary>
    public bool IsOver => _isStopping && (_waiting.Count == 0 || _hasGivenUp);

    /// <summary>When the next <see cref="Step"/> is due; null: not before something is added.</summary>
    public TimeSpan? NextAt
    {
        get
        {
            if (IsOver) return null;
            if (IsSyncDone) return TimeSpan.MinValue;
            TimeSpan? write = _waiting.Count > 0 && !_isRefused ? TimeSpan.MinValue : IsFull ? _retryAt : null;

            // Look at the free space by a timer: other programs change it, and a node that refuses commands has no write that would notice.
            if (write is null && FreeBytes != long.MaxValue) write = _lookAt;
            return write is null || _flush.Deadline < write ? _flush.Deadline : write;
        }
    }

    /// <summary>When the next <see cref="Scrub"/> is due; null: never.</summary>
    public TimeSpan? NextScrubAt => _isStopping ? null : _scrub.NextAt;

    private bool IsSyncDone => _flush.IsSyncing && SyncThread!.IsDone;

    /// <summary>Takes a batch over. They come in the order of their tickets.</summary>
    public void Add(PersistBatch batch)
    {
        ArgumentNullException.ThrowIfNull(batch);
        Invariant.Holds(batch.Ticket > _lastAdded, "batches are written in the order of their tickets (D9)", batch.Ticket, _lastAdded);
        Invariant.Holds(!_isStopping, "nothing is submitted to a log that stops");
        _lastAdded = batch.Ticket;
        _waiting.Enqueue(batch);
        _room.OnAdded(batch);
        if (_isRefused && (batch.TruncateFrom is not null || (batch.DropBefore is not null && FindDrop() > _triedDrop))) _retryAt = TimeSpan.MinValue;
    }

    public bool IsDue(TimeSpan now) => !IsOver && (NextAt <= now || _flush.IsDue(now));

    public bool IsScrubDue(TimeSpan now) => NextScrubAt <= now;

    /// <summary>
    /// Does what is due: the sync that what was acknowledged waits for, or else one group commit. A batch whose ticket is returned is not touched again.
    /// </summary>
    /// <exception cref="IOException">The device failed: nothing may be assumed of what is not durable yet.</exception>
    public LogStep Step(TimeSpan now)
    {
        if (IsSyncDone || _flush.IsOverdue(now) || _flush.IsDue(now)) return new LogStep(0, Synced: StepSync(now), Refused: false);
        if (IsFull) _room.Look();
        if (now >= _lookAt)
        {
            _room.LookAgain();
            _lookAt = now + (_options.FullRetryInterval * RetriesPerLook);
        }

        if (_waiting.Count == 0)
        {
            LookForRoom(now);
            return default;
        }

        long ticket = 0;
        long bytes = 0;
        bool isRefused = false;
        while (!isRefused && bytes < _options.WriteBytesMax && _waiting.TryPeek(out PersistBatch? batch))
        {
            // Read before the batch is given back.
            long next = batch.Ticket;
            isRefused = !TryWrite(batch, ref bytes, now);
            if (isRefused)
            {
                if (!TryCut(now)) break;
                isRefused = false;
                continue;
            }

            _waiting.Dequeue();
            ticket = next;
        }

        _isRefused = isRefused;
        if (isRefused) _hasGivenUp |= _isStopping;
        bool syncs = _flush.MustSyncFirst;
        if (syncs)
        {
            SyncBeganAt = now;
            Sync();
        }

        LookForRoom(now);
        return new LogStep(ticket, syncs, isRefused);
    }

    /// <summary>Reads the next piece of the log again; see <see cref="ILogStorage.Scrub"/>.</summary>
    /// <exception cref="IOException">The device failed.</exception>
    public ScrubStep Scrub(TimeSpan now)
    {
        ScrubStep step = _storage.Scrub(_scrub.PieceBytes);
        _scrub.OnStep(step, now);
        return step;
    }

    /// <summary>
    /// Nothing more is added. What waits is still written; what finds no room, tried once more, is left with everything behind it, so that a stop ends.
    /// </summary>
    /// <param name="committed">As <see cref="PersistBatch.Committed"/>, of the last batch or later.</param>
    public void BeginStop(long committed = 0)
    {
        _isStopping = true;
        _committed = committed;
        _retryAt = TimeSpan.MinValue;
    }

    /// <summary>Ends the log's use in order, when <see cref="IsOver"/>. What was given up had not been acknowledged: nothing that was is missing.</summary>
    /// <returns>False: there was no room for the note that it has ended in order, and half of it may be there.</returns>
    /// <exception cref="IOException">The device failed.</exception>
    public bool Finish()
    {
        Invariant.Holds(IsOver, "a log is finished when nothing is left to do");
        try
        {
            // What was given up may be part of what is committed.
            if (_waiting.Count == 0 && _committed > 0) _storage.Write(new PersistBatch { Committed = _committed });
            _storage.Finish();
            return true;
        }
        catch (DiskFullException)
        {
            // Nothing is lost without the note: the next opening takes the worst for it.
            return false;
        }
    }

    /// <summary>Begins or ends the sync of what has been acknowledged.</summary>
    /// <returns>It has ended.</returns>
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

    /// <summary>Whether the log is full now, so that a snapshot makes room, and no more commands come meanwhile.</summary>
    private void LookForRoom(TimeSpan now)
    {
        _room.LookIfDue();

        // In this order: a log that has been refused is asked to give back what it can, too.
        IsFull = _room.IsFull || _isRefused;
        if (IsFull) _retryAt = now + _options.FullRetryInterval;
    }

    /// <summary>Writes a batch, in as many parts as its length calls for; goes on where a refusal has stopped it.</summary>
    private bool TryWrite(PersistBatch batch, ref long bytes, TimeSpan now)
    {
        for (_parts.Begin(batch, _options.WriteBytesMax); !_parts.IsDone; _parts.OnWritten())
        {
            PersistBatch part = _parts.Current;
            while (true)
            {
                bool isAdmitted = _room.Admits(part, _parts.CurrentBytes, batch.AddsNoData);
                if (isAdmitted && TryWritePart(part)) break;
                _isRefusedDespiteRoom = isAdmitted && _storage.FreeBytes - _parts.CurrentBytes > AmpleBytes;
                if (!TryMakeRoom()) return false;
            }

            _flush.OnWritten(part, now);
            bytes += _parts.CurrentBytes;
            _room.OnWritten(_parts.CurrentBytes);
            if (part.DropBefore is not null) _room.Look();
            DroppedBefore = Math.Max(DroppedBefore, part.DropBefore ?? 0);

            // What follows a gap that has been closed is written when it is durable that it is closed.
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
    /// Cuts the log where the furthest of the waiting batches does that leaves nothing of those before it: what they write need not be written at all. What is
    /// on disk then is what that batch begins with, and a prefix of what was submitted still. Their tickets come back with its own.
    /// </summary>
    /// <returns>The log is shorter: it is worth another try, with drops that may go further now.</returns>
    private bool TryCut(TimeSpan now)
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
                (_part.TruncateFrom, _part.RestartsBehind) = (from, batch.RestartsBehind);
                _part.HardState = hardState;

                // A drop goes with the batch that asks for it. One beyond the cut is of a log that begins anew, which asks again.
                _part.DropBefore = dropped > 0 && dropped <= from ? dropped : null;
            }

            dropped = Math.Max(dropped, batch.DropBefore ?? 0);
            lowest = Math.Min(lowest, LowestIndex(batch));

            // The end of a recovery is written with its own batch, and not passed over (Y2).
            if (batch.Recovery is not null) break;
        }

        // Of no use where it spares no write and lets no drop go further: the log is only ever appended to.
        if (until <= _cutTicket || (until == _waiting.Peek().Ticket && wanted <= _part.TruncateFrom)) return false;
        if (!TryWritePart(_part)) return false;
        _parts.Forget();
        _cutTicket = until;
        _madeRoomBefore = 0;
        _flush.OnWritten(_part, now);
        while (_waiting.Peek().Ticket < until) _waiting.Dequeue();
        return true;
    }

    /// <summary>Lets the furthest drop that waits overtake what it waits behind.</summary>
    /// <returns>Something has been dropped: it is worth another try.</returns>
    private bool TryMakeRoom()
    {
        long drop = FindDrop();
        _triedDrop = Math.Max(_triedDrop, drop);
        if (drop <= _madeRoomBefore) return false;
        _part.Reset();
        _part.DropBefore = drop;
        if (!TryWritePart(_part)) return false;
        _madeRoomBefore = drop;
        _room.Look();
        DroppedBefore = Math.Max(DroppedBefore, drop);
        return true;
    }

    /// <summary>
    /// How far the drops that wait may go at once: no further than what any batch before them writes or cuts. What is on disk from there on may differ from
    /// what the snapshot covers, and without what precedes it it would be taken for what follows the snapshot.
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
        long lowest = batch.TruncateFrom is { } from && batch.Ticket != _cutTicket ? from : long.MaxValue;
        if (batch.Fills.Count > 0) lowest = Math.Min(lowest, batch.Fills[0].Index);
        return batch.EntryCount > 0 ? Math.Min(lowest, batch.Entries[0].Index) : lowest;
    }

    private void Sync()
    {
        _storage.Sync();
        _flush.OnSynced();
    }
}
