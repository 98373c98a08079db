using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Core.Recovery;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Invariants;

/// <summary>
/// Models what a node's disk must hold according to the node itself: every batch whose completion was reported, and every snapshot. This model, the
/// "shadow" of the disk, is compared with what the node recovers after each crash, and recovering less violates durability.
/// </summary>
/// <param name="committedWith">
/// Returns the committed entries, from index 1, of the branch that contains a given entry. They are the contents of a snapshot that ends at that entry.
/// </param>
internal sealed class DurableShadow(Func<LogPosition, List<LogPosition>> committedWith)
{
    private readonly List<LogPosition> _log = [];
    private readonly Queue<Submitted> _inProgress = new();
    private readonly HashSet<LogPosition> _lost = [];
    private readonly HashSet<LogPosition> _entriesToRegain = [];
    private readonly HashSet<LogPosition> _regained = [];
    private long _first = 1;
    private LogPosition _snapshot;

    /// <summary>The index up to which the node's acknowledgments rely on a snapshot.</summary>
    private long _snapshotBackedIndex;
    private LogPosition _conflictingSnapshot;
    private bool _hasStarted;

    public HardState HardState { get; private set; }

    /// <summary>Whether the disk lacks something that the node has acknowledged, and the node knows this.</summary>
    public bool IsIncomplete { get; private set; }

    /// <summary>Whether the disk still records that the node is recovering.</summary>
    public bool IsMarkedRecovering { get; private set; }

    /// <summary>Whether the node continues in this incarnation although data may be lost.</summary>
    public bool IsLossAccepted { get; set; }

    /// <summary>The number of times that the disk has lost data, whether or not its node knew.</summary>
    public int Losses { get; private set; }

    /// <summary>Whether a write is in progress, or was in progress when the process ended. Such a write may be torn.</summary>
    public bool IsWriting => _inProgress.Count > 0;

    /// <summary>All entries that the disk holds, from index 1: those in the snapshot, and those in the log after it.</summary>
    public IReadOnlyList<LogPosition> Log => _log.Count == 0 ? Committed[..(int)_snapshot.Index] : [.. Committed[..(int)(_first - 1)], .. _log];

    /// <summary>The log entries that no write in progress is about to replace.</summary>
    public IReadOnlyList<LogPosition> StableEntries
    {
        get
        {
            long replacedFrom = ReplacedFrom();
            return _log.FindAll(position => position.Index < replacedFrom);
        }
    }

    /// <summary>The last entry on which the node's acknowledgments rely, in its log or in a snapshot, or the origin if there is none.</summary>
    public LogPosition LastAcknowledgedEntry =>
        StableEntries is [.., var last] && last.Index > _snapshotBackedIndex ? last
            : _snapshotBackedIndex > 0 ? Committed[(int)_snapshotBackedIndex - 1] : default;

    /// <summary>Whether a fault has removed a snapshot since the last startup.</summary>
    public bool WasSnapshotRemoved { get; set; }

    /// <summary>The index up to which the node's acknowledgments rely on a snapshot.</summary>
    public long SnapshotBackedIndex => _snapshotBackedIndex;

    public long LastIndex => Math.Max(_snapshot.Index, LogEnd);

    private List<LogPosition> Committed => committedWith(_snapshot);

    private long LogEnd => _first - 1 + _log.Count;

    public bool Holds(LogPosition position) =>
        HoldsInLog(position) || (position.Index >= 1 && position.Index <= _snapshot.Index && Committed[(int)position.Index - 1] == position);

    /// <summary>
    /// Returns true if the disk held the entry at the time of a data loss. A leader may have counted this node toward the entry's quorum before any node
    /// knew of the loss.
    /// </summary>
    public bool HasLost(LogPosition position) => _lost.Contains(position);

    /// <summary>
    /// Returns true if, at one of its data losses, the disk held an entry that is newer than <paramref name="last"/>, in its log or in a snapshot.
    /// </summary>
    public bool HasLostBeyond(LogPosition last) => _lost.Any(position => position > last);

    /// <summary>Returns true if the disk is incomplete, and received the entry after its node started but before the node participated again.</summary>
    public bool HasRegained(LogPosition position) => IsIncomplete && _regained.Contains(position);

    /// <summary>Returns a copy of the current expectations, for a copy of the directory.</summary>
    public DurableShadow Copy()
    {
        var copy = new DurableShadow(committedWith);
        copy.CopyFrom(this);
        return copy;
    }

    /// <summary>Records that the directory was replaced by another one or by a stale copy, so its previous contents are lost.</summary>
    public void OnReplacedBy(DurableShadow other)
    {
        OnWiped();
        CopyFrom(other);
    }

    private void CopyFrom(DurableShadow other)
    {
        _log.AddRange(other._log);
        foreach (Submitted submitted in other._inProgress) _inProgress.Enqueue(submitted);
        _lost.UnionWith(other._lost);
        _entriesToRegain.Clear();
        _entriesToRegain.UnionWith(other._entriesToRegain);
        _regained.Clear();
        _regained.UnionWith(other._regained);
        _first = other._first;
        (_snapshot, _snapshotBackedIndex, _conflictingSnapshot) = (other._snapshot, other._snapshotBackedIndex, other._conflictingSnapshot);
        _hasStarted = other._hasStarted;
        HardState = other.HardState;
        IsIncomplete = other.IsIncomplete;
        IsMarkedRecovering = other.IsMarkedRecovering;
        IsLossAccepted = other.IsLossAccepted;
    }

    /// <summary>Records that the disk was replaced by an empty one.</summary>
    public void OnWiped()
    {
        Losses++;
        _lost.UnionWith(Log);
        _inProgress.Clear();
        _log.Clear();
        _first = 1;
        (_snapshot, _snapshotBackedIndex, _conflictingSnapshot) = (default, 0, default);
        HardState = default;
        IsIncomplete = false;
        IsMarkedRecovering = false;
        IsLossAccepted = false;
    }

    public void OnRecoveryEnded()
    {
        IsIncomplete = false;
        IsLossAccepted = false;
        _entriesToRegain.Clear();
    }

    /// <summary>
    /// Returns an entry that the node had before its log was corrupted and does not have now, or null if there is none. Use it when the node considers its log
    /// fully restored.
    /// </summary>
    public LogPosition? FindMissing(RaftLog log)
    {
        foreach (LogPosition owed in _entriesToRegain)
        {
            if (owed.Index > log.Base.Index && !log.Contains(owed)) return owed;
        }

        return null;
    }

    /// <summary>
    /// Detects a batch that restarts the log after a snapshot, although the log matches the snapshot and extends beyond it. Returns a dropped entry, which may
    /// have been counted toward a quorum, or null if the batch drops none in this way.
    /// </summary>
    public LogPosition? FindDropped(PersistBatch batch, RaftLog log)
    {
        if (batch.TruncateFrom is null || log.Base.Index == 0 || log.LastIndex >= LogEnd || ReplacedFrom() <= LogEnd) return null;
        return LogEnd > log.Base.Index && HoldsInLog(log.Base) && batch.TruncateFrom <= log.Base.Index ? _log[^1] : null;
    }

    public void OnSubmitted(PersistBatch batch, RaftLog log)
    {
        LogPosition[] entries = batch.Fills.Count > 0 ? PositionsAfterRepair(batch, log) : Positions(batch);
        _inProgress.Enqueue(new Submitted(batch.Ticket, batch.HardState, batch.TruncateFrom, entries, batch.Recovery == RecoveryReason.None));
    }

    /// <summary>
    /// Returns the positions that a batch which repairs a gap makes durable: from its first repaired entry to the end of the log, whether or not they are
    /// already on disk.
    /// </summary>
    private static LogPosition[] PositionsAfterRepair(PersistBatch batch, RaftLog log)
    {
        var positions = new List<LogPosition>();
        for (long index = batch.Fills[0].Index; index <= log.LastIndex; index++) positions.Add(log[index].Position);
        return [.. positions];
    }

    /// <summary>Records that the storage has reported everything up to <paramref name="ticket"/> as durable.</summary>
    public void OnDurable(long ticket)
    {
        while (_inProgress.TryPeek(out Submitted? next) && next.Ticket <= ticket)
        {
            _inProgress.Dequeue();
            if (next.TruncateFrom is { } from) Cut(from);
            foreach (LogPosition position in next.Entries)
            {
                Cut(position.Index);
                if (_log.Count == 0) _first = position.Index;
                _log.Add(position);
                if (IsIncomplete && !IsLossAccepted) _regained.Add(position);
            }

            HardState = next.HardState ?? HardState;
            if (next.EndsRecovery) IsMarkedRecovering = false;
        }

        if (_conflictingSnapshot != LogPosition.Origin) OnSnapshot(_conflictingSnapshot, isOwn: false);
    }

    /// <summary>
    /// Records that a written or received snapshot is durable. If the log conflicts with the snapshot, the snapshot counts only after the log has been
    /// truncated, because nothing is acknowledged before then.
    /// </summary>
    /// <param name="last">The last position in the snapshot.</param>
    /// <param name="isOwn">
    /// Whether the node wrote the snapshot itself. Such a snapshot may extend beyond the log on the node's disk. Other nodes have those entries, and this node
    /// has not acknowledged them.
    /// </param>
    public void OnSnapshot(LogPosition last, bool isOwn)
    {
        bool isOutsideLog = _log.Count == 0 || last.Index < _first || (last.Index > LogEnd && last.Term >= _log[^1].Term);
        if (!isOutsideLog && !HoldsInLog(last))
        {
            _conflictingSnapshot = last;
            return;
        }

        if (last.Index > _snapshot.Index) _snapshot = last;
        if (!isOwn || last.Index <= LogEnd) _snapshotBackedIndex = Math.Max(_snapshotBackedIndex, last.Index);
    }

    /// <summary>
    /// Checks what a node recovered at startup. It may recover more than the shadow has, because a write was in progress. It must not recover less or something
    /// different, unless a batch in progress was about to replace the data, or a snapshot has replaced it.
    /// </summary>
    public void OnRecovered(NodeId node, NodeRecovery recovery)
    {
        CheckHardState(node, recovery.HardState);
        long reached = Math.Max(recovery.Snapshot.Last.Index, recovery.Log.LastIndex);

        // The process may have ended while it was setting corrupted data aside, and the loss is recorded before that. Alternatively, a power loss may have
        // removed the log's record of the snapshot.
        bool cannotKnow = WasSnapshotRemoved && recovery.Storage.Recovery == RecoveryReason.UnsyncedLost;
        if (reached < _snapshotBackedIndex && !cannotKnow && recovery.Storage is { Damage.Length: 0, Recovery: not RecoveryReason.Damaged })
            throw new ViolationException($"DUR {node} lost its snapshot up to {_snapshotBackedIndex}; recovered {recovery.Snapshot}");
        IsLossAccepted = WasSnapshotRemoved = false;
        _regained.Clear();
        if (recovery.Storage.Recovery == RecoveryReason.None)
        {
            CheckLog(node, recovery);
            if (IsMarkedRecovering && _log.Count == 0 && _inProgress.All(static batch => batch.Entries.Length == 0 && !batch.EndsRecovery))
                CheckEntriesRegained(node, recovery);
            else if (_hasStarted) CheckOrder(node, recovery);
            IsIncomplete = false;
            IsMarkedRecovering = false;
            _entriesToRegain.Clear();
        }
        else
        {
            Losses++;
            _lost.UnionWith(Log);
            if (!IsMarkedRecovering) _entriesToRegain.UnionWith(_log.Where(position => position.Index < ReplacedFrom()));
            IsIncomplete = true;
            IsMarkedRecovering = true;
        }

        // Whatever a disk holds at its node's first startup was supplied to it, so the write order is checked only from the second startup.
        _hasStarted = true;
        _inProgress.Clear();
        _log.Clear();
        RaftLog log = recovery.Log;
        _first = log.FirstIndex;
        for (long index = log.FirstIndex; index <= log.LastIndex; index++) _log.Add(log[index].Position);
        (_snapshot, _conflictingSnapshot) = (recovery.Snapshot.Last, default);
        _snapshotBackedIndex = _snapshot.Index;
        HardState = recovery.HardState;
    }

    private void CheckHardState(NodeId node, HardState recovered)
    {
        if (recovered.Term > HardState.Term || (recovered.Term == HardState.Term && recovered.VotedFor == HardState.VotedFor)) return;
        if (HardState.VotedFor.IsNone && recovered.Term == HardState.Term) return;
        throw new ViolationException($"DUR {node} forgot its hard state: was {HardState}, recovered {recovered}");
    }

    /// <summary>
    /// Checks that the node has every entry that it had before. This is required when a startup ends a recovery by itself because a lost file is back.
    /// </summary>
    private void CheckEntriesRegained(NodeId node, NodeRecovery recovery)
    {
        if (FindMissing(recovery.Log) is { } missing) throw new ViolationException($"DUR {node} ends its recovery at startup, but lacks entry {missing}");
    }

    private void CheckLog(NodeId node, NodeRecovery recovery)
    {
        // A log that ends before the snapshot, or conflicts with it, has been superseded by the snapshot.
        LogPosition snapshot = recovery.Snapshot.Last;
        bool joins = snapshot.Index == _first - 1 || HoldsInLog(snapshot) || snapshot.Index < _first;
        if (!joins) return;
        long replacedFrom = ReplacedFrom();
        foreach (LogPosition position in _log)
        {
            if (position.Index <= snapshot.Index || position.Index >= replacedFrom || recovery.Log.Contains(position)) continue;
            if (IsReplaced(position.Index, recovery.Log)) continue;
            throw new ViolationException($"DUR {node} lost entry {position} that its disk had made durable; recovered up to {recovery.Log.Last}");
        }
    }

    /// <summary>
    /// Returns true if a batch that was in progress has put another entry at <paramref name="index"/>. This happens when a peer has supplied a copy of a
    /// corrupted entry, and the log had an obsolete entry in its place (Y5).
    /// </summary>
    private bool IsReplaced(long index, RaftLog found)
    {
        foreach (Submitted submitted in _inProgress)
        {
            if (Array.Exists(submitted.Entries, entry => entry.Index == index && found.Contains(entry))) return true;
        }

        return false;
    }

    /// <summary>
    /// Checks that the recovered log is the result of a prefix of the submitted batches, which may end within a batch. No part of a newer batch may survive
    /// without the older batches (D9).
    /// </summary>
    private void CheckOrder(NodeId node, NodeRecovery recovery)
    {
        RaftLog found = recovery.Log;

        // A log that restarts after its snapshot has been discarded. Its entries either were not committed or are in the snapshot.
        if (found.LastIndex == found.Base.Index) return;
        var log = new List<LogPosition>(_log);
        long first = _first;
        bool isPrefix = IsSame(found, log, first);
        foreach (Submitted submitted in _inProgress)
        {
            if (isPrefix) return;
            if (submitted.TruncateFrom is { } from) CutFrom(log, first, from);
            isPrefix |= IsSame(found, log, first);
            foreach (LogPosition position in submitted.Entries)
            {
                CutFrom(log, first, position.Index);
                if (log.Count == 0) first = position.Index;
                log.Add(position);
                isPrefix |= IsSame(found, log, first);
            }
        }

        if (!isPrefix)
            throw new ViolationException($"ORD {node} has recovered a log up to {found.Last} that is not a prefix of what was submitted to its disk");
    }

    private static bool IsSame(RaftLog found, List<LogPosition> log, long first)
    {
        if (found.LastIndex != first - 1 + log.Count) return false;
        for (long index = Math.Max(found.FirstIndex, first); index <= found.LastIndex; index++)
        {
            if (found[index].Position != log[(int)(index - first)]) return false;
        }

        return true;
    }

    private static void CutFrom(List<LogPosition> log, long first, long from)
    {
        int kept = (int)Math.Max(0, from - first);
        if (kept < log.Count) log.RemoveRange(kept, log.Count - kept);
    }

    /// <summary>Returns the lowest index from which a batch in progress truncates the log, or long.MaxValue if there is none.</summary>
    private long ReplacedFrom()
    {
        long from = long.MaxValue;
        foreach (Submitted submitted in _inProgress) from = Math.Min(from, submitted.TruncateFrom ?? from);
        return from;
    }

    private bool HoldsInLog(LogPosition position) => position.Index >= _first && position.Index <= LogEnd && _log[(int)(position.Index - _first)] == position;

    private void Cut(long from)
    {
        from = Math.Max(from, _first);
        if (from <= LogEnd) _log.RemoveRange((int)(from - _first), (int)(LogEnd - from + 1));
    }

    private static LogPosition[] Positions(PersistBatch batch)
    {
        var positions = new LogPosition[batch.EntryCount];
        for (int i = 0; i < positions.Length; i++) positions[i] = batch.Entries[i].Position;
        return positions;
    }

    private sealed record Submitted(long Ticket, HardState? HardState, long? TruncateFrom, LogPosition[] Entries, bool EndsRecovery);
}
