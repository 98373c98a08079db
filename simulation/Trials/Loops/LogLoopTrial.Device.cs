using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Trials.Loops;

/// <content>The device under the log. Others take room on it and give it back; at times it refuses every entry.</content>
internal sealed partial class LogLoopTrial : ILogStorage
{
    private readonly bool _isBounded;
    private long _free;
    private bool _isJammed;
    private long _triedDrop;
    private long _droppedBefore;
    private TimeSpan? _dirtySince;
    private int _buffered;
    private bool _hasPromise;
    private bool _isGapJustClosed;
    private bool _hasNote;
    private bool _isEnded;

    public long FreeBytes
    {
        get
        {
            _room.OnLook(_free, _writes.Head?.Next(_options.WriteBytesMax) is { HasCommands: true } next ? next.Bytes : null);
            return _free;
        }
    }

    /// <summary>Nothing may be acknowledged before a sync.</summary>
    private bool MustSync => _dirtySince is not null && (_options.Flush is not { } flush || _hasPromise || _buffered >= flush.BufferedEntriesMax);

    /// <summary>When what has been acknowledged is to be synced.</summary>
    private TimeSpan SyncAt =>
        _dirtySince is not { } since || _options.Flush is not { } flush ? TimeSpan.MaxValue : _buffered >= flush.Threshold ? since : since + flush.Interval;

    public LogRecovery Open(Action<Entry> onEntry, LogPosition snapshot = default) => throw Unexpected.Call();

    public void Write(PersistBatch batch)
    {
        if (!_turn.IsStepDue)
        {
            WriteNote(batch);
            return;
        }

        Require(_writes.Head is not null && _turn is { IsForSync: false, AreWritesOver: false }, "writes out of turn");
        Require(!_isGapJustClosed, "writes behind a gap before it is durable that the gap is closed");
        _room.BeforeWrite();
        if (batch == _writes.Head!.Batch || batch.EntryCount + batch.Fills.Count > 0) WritePart(batch, _writes.Head);
        else if (batch.TruncateFrom is not null) WriteCut(batch);
        else WriteDrop(batch);
    }

    public void Sync()
    {
        Require(_turn.IsStepDue && !_turn.HasSynced && (_isGapJustClosed || _turn.IsForSync || MustSync), "syncs without a need");
        if (!_isGapJustClosed && !_turn.IsForSync) EndWrites();
        _turn.HasSynced = !_isGapJustClosed;
        (_dirtySince, _buffered, _hasPromise, _isGapJustClosed) = (null, 0, false, false);
        Now += Tick * _random.Next(2);
    }

    public void GiveBack()
    {
        EndWrites();
        Free();
        _room.OnGiveBack(_free);
    }

    public ScrubStep Scrub(int bytesMax)
    {
        Require(ScrubAt <= Now && !_turn.IsStepDue, "scrubs before that is due");
        var step = new ScrubStep(bytesMax * _random.Next(4), EndsPass: _random.Chance(0.4));
        _scrub.OnStep(step, Now);
        _turn.HasScrubbed = _turn.IsScrubUntold = true;
        return step;
    }

    public void Finish()
    {
        Require(IsOver && _hasNote == (_writes.Waiting == 0 && CommittedAtStop > 0), "ends without saying what is committed");
        _isEnded = true;
        RefuseIf(_random.Chance(0.1));
    }

    public void Dispose()
    {
    }

    private static void RefuseIf(bool isFull)
    {
        if (isFull) throw new DiskFullException("no room");
    }

    private long DrawFree() => Grain * _random.Next(_random.Chance(0.5) ? 60 : 200);

    private void Free()
    {
        if (_isBounded) _free += Grain * _random.Next(12);
    }

    private void WriteNote(PersistBatch note)
    {
        Require(IsOver && _writes.Waiting == 0 && note.IsEmpty && note.Committed == CommittedAtStop && note.Committed > 0, "writes outside of a step");
        _hasNote = true;
        RefuseIf(_isEnded = _random.Chance(0.1));
    }

    private void WritePart(PersistBatch part, SubmittedBatch head)
    {
        (_, long bytes, bool hasCommands) = head.Next(_options.WriteBytesMax);
        Require(_turn.IsWithinBatch || _turn.Bytes < _options.WriteBytesMax, "takes another batch into a group commit that is full");
        Require(!hasCommands || _room.Admits(bytes), "lets commands take the room of the next snapshot");
        RefuseIf(_turn.IsPartRefused = (_isJammed && bytes > 0) || bytes + Entry.HeaderSize > _free);
        _writes.OnPart(part);
        if (_isBounded) _free -= bytes + Entry.HeaderSize;
        _room.OnWritten(bytes);
        _turn.Bytes += bytes;
        _turn.IsWithinBatch = head == _writes.Head;
        if (!_turn.IsWithinBatch) _turn.Ticket = head.Ticket;
        _isGapJustClosed = _turn.IsWithinBatch && part.Fills.Count > 0 && head.Written == head.Fills;
        OnDirty(part);
        if (part.DropBefore is { } before) OnDropped(before);
    }

    private void WriteCut(PersistBatch cut)
    {
        Require(IsHeldUp(), "lets a truncation overtake a batch that has room");
        RefuseIf(_turn.IsCutRefused = _random.Chance(0.15));
        _writes.OnCut(cut);
        _turn.IsWithinBatch = _turn.IsPartRefused = false;
        OnDirty(cut);
        Free();
    }

    private void WriteDrop(PersistBatch drop)
    {
        Require(IsHeldUp() && drop.DropBefore is not null, "lets a drop overtake a batch that has room");
        _triedDrop = Math.Max(_triedDrop, drop.DropBefore!.Value);
        RefuseIf(_turn.IsDropRefused = _random.Chance(0.15));
        _writes.OnDrop(drop);
        _turn.IsPartRefused = false;
        OnDropped(drop.DropBefore.Value);
    }

    private void OnDirty(PersistBatch write)
    {
        _dirtySince ??= _turn.Began;
        _buffered += write.EntryCount;
        _hasPromise |= write.HardState is not null || write.Recovery is not null;
        foreach (ref readonly Entry entry in write.Entries) _hasPromise |= entry.Kind == EntryKind.Membership;
    }

    private void OnDropped(long before)
    {
        _droppedBefore = Math.Max(_droppedBefore, before);
        Free();
        _room.Owe(_free);
    }

    /// <summary>The device has refused the next write, or that would take the room of the next snapshot.</summary>
    private bool IsHeldUp() => _turn.IsPartRefused || (_writes.Head!.Next(_options.WriteBytesMax) is { HasCommands: true } next && !_room.Admits(next.Bytes));

    /// <summary>A group commit takes what waits. It leaves something only if it is full, or there is no room and none can be made.</summary>
    private void EndWrites()
    {
        if (_turn.AreWritesOver) return;
        _turn.AreWritesOver = true;
        _isRefused = _writes.Waiting > 0 && (_turn.IsWithinBatch || _turn.Bytes < _options.WriteBytesMax);
        if (!_isRefused) return;
        Require(IsHeldUp(), "leaves a batch that has room");
        Require(!_writes.MayDrop || _turn.IsDropRefused, "waits for room that a drop would make");
        Require(_writes.FindCut() is null || _turn.IsCutRefused, "waits for room that a truncation would make");
    }
}
