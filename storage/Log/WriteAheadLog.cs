using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal.Format;
using DEngine.Storage.Wal.Recovery;

namespace DEngine.Storage.Wal;

/// <summary>The default write-ahead log (WAL), which stores the Raft log in segment files on an <see cref="IDisk"/>.</summary>
/// <remarks>
/// <para>
/// <see cref="Write"/> passes a batch to the operating system in a single write, so the batch immediately survives a process crash. <see cref="Sync"/> makes
/// all previous writes durable, so several writes can share one fsync (group commit). Neither method allocates in the steady state.
/// </para>
/// <para>
/// Use the log from one thread at a time; that thread may delegate an fsync to another. After any I/O error other than a full disk, the log is unusable.
/// For the file format, see docs/internals/wal-format.md.
/// </para>
/// </remarks>
public sealed partial class WriteAheadLog : ILogStorage
{
    /// <summary>
    /// The most bytes of the log that may be durable before the hard-state file durably records that they are. Each such amount costs one additional sync.
    /// That file holds the second copy of the term and vote, and is called "the copy" in this class.
    /// </summary>
    private const long UnsyncedReachBytesMax = 1 << 20;

    private readonly IDisk _disk;
    private readonly SegmentFiles _files;
    private readonly HardStateFile _hardStates;
    private readonly UnsyncedLossMarker _lossMarker;
    private readonly RecordBuffer _buffer;
    private readonly List<SegmentSummary> _closed = [];
    private readonly WriteAheadLogOptions _options;
    private FilledGaps _gaps = new();
    private OpenSegment? _segment;
    private LogExtent _extent = LogExtent.New;
    private HardState _hardState;
    private LogIncarnation _incarnation;
    private LogAddress _syncedThrough;
    private uint _chain;
    private long _committed;
    private bool _isOpened;
    private bool _isUsable;
    private bool _hasFailed;
    private bool _isReachWithheld;
    private bool _isDropPending;

    /// <summary>Initializes a write-ahead log on the specified disk. Call <see cref="Open"/> before you use it.</summary>
    /// <param name="disk">The disk that stores the log's files. It may contain other files too. The caller keeps ownership of it.</param>
    /// <param name="options">The options, or null to use the defaults.</param>
    /// <exception cref="ArgumentOutOfRangeException">An option is out of range.</exception>
    public WriteAheadLog(IDisk disk, WriteAheadLogOptions? options = null)
    {
        _options = options ?? new WriteAheadLogOptions();
        _options.Check();
        _buffer = new RecordBuffer(_options.KeptBytesMax);
        _disk = disk;
        _files = new SegmentFiles(disk, _options);
        _hardStates = new HardStateFile(disk, _options.Owner, _options.Incarnation);
        _lossMarker = new UnsyncedLossMarker(disk, _options.MachineNote);
        _scrub = new LogScrub(disk, _options);
    }

    /// <summary>Gets the number of segments in use, including the active segment. The value is 0 before <see cref="Open"/> is called.</summary>
    public int SegmentCount => _segment is null ? 0 : _closed.Count + 1;

    /// <summary>The size of the last write, and of the buffer that is kept after it.</summary>
    internal (int Used, int Kept) BufferBytes => (_buffer.Length, _buffer.Capacity);

    /// <inheritdoc/>
    public long FreeBytes => _disk.FreeBytes;

    /// <inheritdoc/>
    public void GiveBack()
    {
        // A log that has failed or is closed does not touch its directory (D6).
        if (!_isUsable) return;
        DropHeldBack();
        try
        {
            _files.DeleteStranded();
            if (_files.HasSpares) _files.DeleteSpares();
        }
        catch (IOException)
        {
            Fail();
            throw;
        }
    }

    /// <inheritdoc/>
    /// <exception cref="InvariantViolationException">The entries are not contiguous with the existing log.</exception>
    public void Write(PersistBatch batch)
    {
        try
        {
            WriteOnce(batch);
        }
        catch (DiskFullException) when (_files.HasSpares)
        {
            // The spare segments take space that is needed now.
            try
            {
                _files.DeleteSpares();
            }
            catch (IOException error) when (error is not DiskFullException)
            {
                Fail();
                throw;
            }

            WriteOnce(batch);
        }
    }

    private void WriteOnce(PersistBatch batch)
    {
        OpenSegment segment = Usable();
        if (batch.DropBefore is { } index)
        {
            DropBefore(index);
            segment = Usable();
        }

        if (batch is { HardState: null, TruncateFrom: null, Recovery: null, EntryCount: 0, Fills.Count: 0 })
        {
            _committed = Math.Max(_committed, batch.Committed);
            return;
        }

        try
        {
            long bytes = Measure(batch);

            // A truncation without new entries frees space, like a drop. And a node that starts on a full disk has to be able to record that it is recovering.
            bool isControlRecord = batch is { EntryCount: 0, Fills.Count: 0 } and ({ TruncateFrom: not null } or { Recovery: > RecoveryReason.None });
            if (isControlRecord ? !segment.HasSpaceForControlRecord(bytes) : !segment.HasSpaceFor(bytes) || ShouldCloseForSpace(segment))
                segment = Rotate(segment);
            MarkIncompleteBefore(batch);
            LogExtent extent = Encode(batch, segment, bytes);
            Append(segment, isControlRecord);
            _extent = extent;
            if (batch.TruncateFrom is { } from) ForgetFrom(segment, from);
            if (batch.RestartsAfter > 0 || !extent.IsEmpty) _restartsAt = extent.IsEmpty ? batch.RestartsAfter + 1 : 0;
            if (batch.HardState is { } hardState) _hardState = hardState;
            if (batch.Fills.Count > 0) _gaps.Fill(segment.Sequence);
            else if (batch.EntryCount > 0) _gaps.GiveUp(segment.Sequence);
            if (batch.Recovery is { } reason) _incarnation = _incarnation with { Recovery = reason };
            if (batch.Recovery == RecoveryReason.None) _gaps.EndRecovery(segment.Sequence);
            if (batch.EntryCount > 0) segment.HighestIndex = Math.Max(segment.HighestIndex, batch.Entries[^1].Index);
            if (batch.Fills.Count > 0) segment.HighestIndex = Math.Max(segment.HighestIndex, batch.Fills[^1].Index);

            // The commit index is recorded only after the next sync, because until then the disk may hold different entries (D11).
            _committed = Math.Max(_committed, batch.Committed);
        }
        catch (IOException error) when (error is not DiskFullException)
        {
            Fail();
            throw;
        }
    }

    /// <inheritdoc/>
    public void Sync()
    {
        OpenSegment segment = Usable();
        try
        {
            if (_syncedThrough != segment.End || _background is not null) SyncSegment(segment);
            RecordComplete();
            RecordDurableEnd(mustSync: false);
        }
        catch (IOException)
        {
            Fail();
            throw;
        }
    }

    /// <summary>
    /// Discards the entries before <paramref name="index"/>, which a snapshot must cover. When the method returns, this change and all previous writes are
    /// durable.
    /// </summary>
    /// <remarks>
    /// Space is freed in whole segments, so some discarded entries may remain on disk, but <see cref="Open"/> no longer returns them. The call costs one or two
    /// fsyncs.
    /// </remarks>
    /// <exception cref="DiskFullException">The disk is too full to record the change. Nothing has been discarded.</exception>
    public void DropBefore(long index)
    {
        OpenSegment segment = Usable();
        if (index <= _extent.First && CountDroppable(segment, index) == 0)
        {
            Sync();
            return;
        }

        DropSegments(segment, index);
    }

    /// <summary>Records that the entries before an index are not needed, and frees the segments that hold no other entries (S3).</summary>
    private void DropSegments(OpenSegment segment, long index)
    {
        try
        {
            long bytes = RecordHeader.TotalBytes(0);
            if (!segment.HasSpaceForControlRecord(bytes)) segment = Rotate(segment);
            int dropped = CountDroppable(segment, index);
            long firstNeeded = dropped < _closed.Count ? _closed[dropped].Sequence : segment.Sequence;

            _buffer.Begin(segment.End, _chain, _syncedThrough, bytes);
            _buffer.Append(RecordKind.Drop, index, firstNeeded);
            Append(segment, isControlRecord: true);
            _extent.Drop(index);
            // Without the record, a missing segment counts as corruption, so the record has to be durable before the first segment is removed.
            SyncSegment(segment);
            _files.Drop([.. _closed.GetRange(0, dropped).Select(closed => closed.Sequence)]);
            _closed.RemoveRange(0, dropped);
            _corrupted.RemoveWhere(sequence => sequence < firstNeeded);
            _gaps.Drop(firstNeeded);
            if (ShouldDropActiveSegment(segment, index)) DropSegments(Rotate(segment), index);
        }
        catch (IOException error) when (error is not DiskFullException)
        {
            Fail();
            throw;
        }
    }

    /// <summary>
    /// Frees the segments that are kept only because of a gap, which is an unreadable part of the log. The segments from a gap up to the one in which it was
    /// repaired or given up can be dropped only together. If the last of them is the active segment, and none has a needed entry, it is closed early. It would
    /// otherwise never reach its size limit, because the node rejects commands until that space is freed (D7).
    /// </summary>
    private void DropHeldBack()
    {
        OpenSegment open = Usable();
        long first = _extent.First;
        bool isClosed = _isDropPending && first > 1 && CountDroppable(open, first) > 0;
        if (!isClosed && !MayCloseEarly(open, first)) return;
        try
        {
            if (!isClosed) open = Rotate(open);
            _isDropPending = true;
            DropSegments(open, first);
            _isDropPending = false;
        }
        catch (DiskFullException)
        {
            // There was no space for the next segment or for the record after all. This is retried for as long as disk space is short.
        }
        catch (IOException)
        {
            Fail();
            throw;
        }
    }

    private bool MayCloseEarly(OpenSegment open, long first)
    {
        bool holdsBack = _gaps.FirstToKeep(open.Sequence) < open.Sequence && _gaps.FirstToKeep(open.Sequence + 1) > open.Sequence;
        if (!holdsBack || first <= 1 || open.HighestIndex >= first || _closed.Exists(closed => HighestNeeded(closed) >= first)) return false;
        return _files.HasSpares || _disk.FreeBytes >= Math.Min(_options.SegmentBytes, (long)SegmentHeader.Bytes + _options.ZeroAheadBytes);
    }

    /// <summary>Returns the number of closed segments that can be dropped if the entries before an index are not needed.</summary>
    private int CountDroppable(OpenSegment open, long index)
    {
        int count = 0;
        while (count < _closed.Count && HighestNeeded(_closed[count]) < index) count++;
        long firstNeeded = _gaps.FirstToKeep(count < _closed.Count ? _closed[count].Sequence : open.Sequence);
        while (count > 0 && _closed[count - 1].Sequence >= firstNeeded) count--;
        return count;
    }

    /// <summary>
    /// Whether the segment that is being written to has grown large and has no needed entries. On a small volume it may be most of the log. It is dropped if
    /// there is space to create the next segment first.
    /// </summary>
    private bool ShouldDropActiveSegment(OpenSegment segment, long index)
    {
        long successor = SegmentHeader.Bytes + Math.Min(_options.SegmentBytes, _options.ZeroAheadBytes);
        return segment.HighestIndex < index && segment.End.Offset > 2 * successor && _files.IsDiskSpaceLow && _disk.FreeBytes > 2 * successor;
    }

    /// <inheritdoc/>
    public void Finish()
    {
        Sync();

        // This record also proves that everything before it had been synced, including the last group.
        Begin(_incarnation with { BootId = 0 }, _hardState);
        Sync();
        RecordDurableEnd(mustSync: true);
    }

    /// <summary>Closes the log's files without flushing them to disk.</summary>
    public void Dispose()
    {
        _segment?.Dispose();
        _segment = null;
        _hardStates.Dispose();
        _isUsable = false;
    }

    /// <summary>
    /// Marks the log as unusable after a device failure. If acknowledged entries were not synced, it leaves a marker for the next startup, because the system
    /// may have dropped them (D6).
    /// </summary>
    private void Fail()
    {
        if (_hasFailed) return;
        _isUsable = false;
        _hasFailed = true;
        if (_incarnation.AcknowledgesUnsynced && _syncedThrough != _segment?.End) _lossMarker.Write();
    }

    private OpenSegment Usable()
    {
        Invariant.Holds(_isOpened, "a log is opened before it is used");
        if (_isUsable && _segment is not null) return _segment;
        throw new IOException("The log has failed or is closed, and writes since its last fsync may be lost. Reopen the data directory.");
    }

    /// <summary>
    /// Appends, without syncing, the node's new <see cref="LogIncarnation"/>, and then its term and vote if the log no longer has them.
    /// The order matters: a crash may leave only the first of the two, and that one records that the node is recovering.
    /// </summary>
    /// <param name="incarnation">The node's durability mode and recovery reason from now on.</param>
    /// <param name="hardState">The term and vote, or null if the log already has them.</param>
    /// <param name="coveredBefore">
    /// The entries before this index do not count as missing, although some were lost, because a snapshot has them. It is 0 if there are no such entries.
    /// </param>
    /// <param name="firstSegment">
    /// Earlier segments do not count as missing, although the record that allows their removal is lost. It is 0 if the log has that record or needs none.
    /// </param>
    /// <param name="isCut">Whether to truncate the log at its current end, regardless of what follows a corrupted region.</param>
    private void Begin(LogIncarnation incarnation, HardState? hardState, long coveredBefore = 0, long firstSegment = 0, bool isCut = false)
    {
        OpenSegment segment = Usable();
        try
        {
            long bytes = 4 * RecordHeader.TotalBytes(0);
            if (!segment.HasSpaceForControlRecord(bytes)) segment = Rotate(segment);
            _buffer.Begin(segment.End, _chain, _syncedThrough, bytes);
            if (firstSegment > 0) _buffer.Append(RecordKind.Drop, coveredBefore, firstSegment);
            _buffer.Append(RecordKind.Life, incarnation.BootId, (long)incarnation.Recovery);
            if (hardState is { } known) _buffer.Append(RecordKind.HardState, known.VotedFor.Value, known.Term);
            if (isCut) _buffer.Append(RecordKind.Truncate, _extent.Last + 1, 0);
            Append(segment, isControlRecord: true);
            _incarnation = incarnation;
            _hardState = hardState ?? _hardState;
            if (incarnation.Recovery == RecoveryReason.None) _gaps.EndRecovery(segment.Sequence);
        }
        catch (IOException error) when (error is not DiskFullException)
        {
            Fail();
            throw;
        }
    }

    /// <summary>
    /// Records in the copy what is durable in the log: the term and vote, how far the log reaches, so that a missing end is detected (D10), and how far it is
    /// committed (D11). Call it only after the log's own sync, because a copy that is ahead of the log proves that the log has lost data. A new term or vote is
    /// durable in the copy too before it is acted on (D4).
    /// </summary>
    private void RecordDurableEnd(bool mustSync, long committedMax = long.MaxValue)
    {
        if (_isReachWithheld) return;
        bool mustWriteVote = _hardStates.Written != _hardState;
        try
        {
            _hardStates.Write(_hardState, _syncedThrough, Math.Min(_committed, committedMax));
        }
        catch (DiskFullException error)
        {
            // The log's reach can be recorded by a later sync, but a vote is sent right after this one.
            if (mustWriteVote) throw new IOException("The file that keeps a copy of the Raft term and vote could not be written: the disk is full.", error);
            return;
        }

        if (mustSync || mustWriteVote || _hardStates.BytesAhead(_syncedThrough) >= UnsyncedReachBytesMax) _hardStates.Sync();
    }

    /// <summary>
    /// Records in the copy that the log is complete, unless the node is recovering. This becomes durable with a later sync, and until then the copy only claims
    /// less than it could.
    /// </summary>
    private void RecordComplete()
    {
        if (_incarnation.Recovery != RecoveryReason.None) return;
        try
        {
            _hardStates.Write(_incarnation.AcknowledgesUnsynced ? LogCompleteness.WholeInMemory : LogCompleteness.Whole);
        }
        catch (DiskFullException)
        {
            // A later sync records it.
        }
    }

    /// <summary>
    /// Durably records in the hard-state file that the log is incomplete, before a batch after which restoring the lost entries from peers would no longer
    /// make it complete. That is the case if a leader's entries replace those after the gap, or if the batch begins a recovery, whose cause the log itself
    /// may not show.
    /// </summary>
    private void MarkIncompleteBefore(PersistBatch batch)
    {
        bool changesLog = batch.EntryCount > 0 || batch.TruncateFrom is not null;
        bool isReplaced = changesLog && batch.Fills.Count == 0 && IsFillable(_hardStates.Completeness);
        bool isRecovering = batch.Recovery is not (null or RecoveryReason.None);
        if (!isReplaced && !isRecovering) return;
        if (isRecovering)
        {
            // What was committed may be missing, and another log may take its place.
            _committed = 0;
            _hardStates.Write(_hardStates.Written, _hardStates.Reach);
        }

        _hardStates.Write(LogCompleteness.Incomplete);
        _hardStates.Sync();

        // The entries after the gap have been given up, and no longer keep any segment.
        ForgetFrom(Usable(), _extent.Last + 1);
    }

    private void Append(OpenSegment segment, bool isControlRecord = false)
    {
        segment.Append(_buffer.Bytes, isControlRecord);
        _chain = _buffer.Chain;
    }

    private void SyncSegment(OpenSegment segment)
    {
        _background = null;
        segment.Sync();
        _syncedThrough = segment.End;
    }

    /// <summary>Applies <see cref="WriteAheadLogOptions.SegmentBytesOnLowDisk"/>. It measures the free space only once per that many bytes.</summary>
    private bool ShouldCloseForSpace(OpenSegment segment)
    {
        if (_options.SegmentBytesOnLowDisk == 0 || segment.End.Offset - segment.SpaceCheckedAt < _options.SegmentBytesOnLowDisk) return false;
        segment.SpaceCheckedAt = segment.End.Offset;
        return _files.IsDiskSpaceLow && _disk.FreeBytes > 2L * (SegmentHeader.Bytes + _options.ZeroAheadBytes);
    }

    private OpenSegment Rotate(OpenSegment segment)
    {
        segment.EraseRejectedWrite();
        // A segment is complete and durable before its successor becomes visible. Recovery relies on this to distinguish corruption from a torn tail (D8).
        SyncSegment(segment);
        OpenSegment next = _files.Create(
            new SegmentHeader(segment.Sequence + 1, _extent.Last + 1, _hardState, _chain, segment.End.Offset, _incarnation, IsRecycled: false, _options.Owner));
        _closed.Add(new SegmentSummary(segment.Header, segment.End.Offset, segment.HighestIndex));
        segment.Dispose();
        _segment = next;
        _files.SyncDirectory();
        _syncedThrough = next.End;

        // Nothing in the earlier segments shows that the new one exists, so the copy must record it.
        RecordDurableEnd(mustSync: true);
        return next;
    }

    /// <summary>Stops truncated entries from keeping their segments. A later drop of those segments also makes the truncation durable.</summary>
    private void ForgetFrom(OpenSegment segment, long index)
    {
        segment.HighestIndex = Math.Min(segment.HighestIndex, index - 1);
        for (int i = _closed.Count - 1; i >= 0; i--) _closed[i] = _closed[i] with { HighestIndex = Math.Min(_closed[i].HighestIndex, index - 1) };
    }

    private static long Measure(PersistBatch batch)
    {
        long bytes = 0;
        if (batch.HardState is not null) bytes += RecordHeader.TotalBytes(0);
        if (batch.TruncateFrom is not null) bytes += RecordHeader.TotalBytes(0);
        if (batch.Recovery is not null) bytes += RecordHeader.TotalBytes(0);
        foreach (Entry fill in batch.Fills) bytes += RecordHeader.TotalBytes(fill.Payload.Length);
        foreach (ref readonly Entry entry in batch.Entries)
        {
            Invariant.Holds(entry.Payload.Length <= RecordHeader.PayloadBytesMax, "an entry fits in a record");
            bytes += RecordHeader.TotalBytes(entry.Payload.Length);
        }
        return bytes;
    }

    private LogExtent Encode(PersistBatch batch, OpenSegment segment, long bytes)
    {
        LogExtent extent = _extent;
        ReadOnlySpan<Entry> entries = batch.Entries;
        _buffer.Begin(segment.End, _chain, _syncedThrough, bytes);
        if (batch.HardState is { } hardState) _buffer.Append(RecordKind.HardState, hardState.VotedFor.Value, hardState.Term);
        foreach (Entry fill in batch.Fills) _buffer.Append(RecordKind.Fill, fill);
        if (batch.Fills.Count > 0) extent = new LogExtent(extent.IsEmpty ? batch.Fills[0].Index : extent.First, batch.FilledThrough);
        if (batch.TruncateFrom is { } from)
        {
            extent.Truncate(from);
            // If an entry replaces the suffix, that entry's own record implies the truncation, so a crash cannot leave a state in between.
            if (entries.IsEmpty) _buffer.Append(RecordKind.Truncate, from, batch.RestartsAfter);
        }
        foreach (ref readonly Entry entry in entries)
        {
            RecordKind kind = RecordKind.Entry;
            if (entry.Index != extent.Last + 1)
            {
                kind = RecordKind.Restart;
                extent.Restart(entry.Index);
            }
            else
            {
                extent.Append(entry.Index);
            }
            _buffer.Append(kind, entry);
        }
        // This record comes last, so that a crash before it does not end a recovery. The start of a recovery has its own batch, before any truncation.
        if (batch.Recovery is { } reason) _buffer.Append(RecordKind.Life, _incarnation.BootId, (long)reason);
        return extent;
    }
}
