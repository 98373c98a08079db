using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Core.Recovery;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Invariants;

/// <summary>
/// What a node's disk must hold, by the node's own account: every batch whose completion was reported, and every snapshot. Compared with what is recovered
/// after each crash: less is a broken promise.
/// </summary>
/// <param name="committedWith">The committed entries from index 1 on, of the branch that has an entry: what a snapshot holds that ends there.</param>
internal sealed class DurableShadow(Func<LogPosition, List<LogPosition>> committedWith)
{
    private readonly List<LogPosition> _log = [];
    private readonly Queue<Submitted> _underWay = new();
    private readonly HashSet<LogPosition> _lost = [];
    private readonly HashSet<LogPosition> _owed = [];
    private readonly HashSet<LogPosition> _regained = [];
    private long _first = 1;
    private LogPosition _snapshot;

    /// <summary>Up to here the node's word rests on a snapshot.</summary>
    private long _vouchedIndex;
    private LogPosition _contradicted;
    private bool _hasStarted;

    public HardState HardState { get; private set; }

    /// <summary>It does not hold everything that was promised of it, and its node knows.</summary>
    public bool IsIncomplete { get; private set; }

    /// <summary>The disk still says that the node is recovering.</summary>
    public bool SaysRecovering { get; private set; }

    /// <summary>The node goes on in this life although something may be lost.</summary>
    public bool IsLossAccepted { get; set; }

    /// <summary>How often it has lost something, whether its node knew or not.</summary>
    public int Losses { get; private set; }

    /// <summary>A write is under way, or was when the process ended: it may be torn.</summary>
    public bool IsWriting => _underWay.Count > 0;

    /// <summary>Everything that it holds, from index 1 on: what is in the snapshot, and in the log behind it.</summary>
    public IReadOnlyList<LogPosition> Log => _log.Count == 0 ? Committed[..(int)_snapshot.Index] : [.. Committed[..(int)(_first - 1)], .. _log];

    /// <summary>Entries of its log that nothing under way is about to replace.</summary>
    public IReadOnlyList<LogPosition> Settled
    {
        get
        {
            long replacedFrom = ReplacedFrom();
            return _log.FindAll(position => position.Index < replacedFrom);
        }
    }

    /// <summary>The last entry on which the node's word rests, in its log or in a snapshot; the origin: none.</summary>
    public LogPosition Vouched =>
        Settled is [.., var last] && last.Index > _vouchedIndex ? last : _vouchedIndex > 0 ? Committed[(int)_vouchedIndex - 1] : default;

    /// <summary>A fault has removed a snapshot since the last start.</summary>
    public bool IsSnapshotTaken { get; set; }

    /// <summary>Up to here its word rests on a snapshot.</summary>
    public long RestsOn => _vouchedIndex;

    public long LastIndex => Math.Max(_snapshot.Index, LogEnd);

    private List<LogPosition> Committed => committedWith(_snapshot);

    private long LogEnd => _first - 1 + _log.Count;

    public bool Holds(LogPosition position) =>
        HoldsInLog(position) || (position.Index >= 1 && position.Index <= _snapshot.Index && Committed[(int)position.Index - 1] == position);

    /// <summary>It held the entry once, and it may have been counted for it before any node knew that it does not any more.</summary>
    public bool HasLost(LogPosition position) => _lost.Contains(position);

    /// <summary>At one of its losses it held an entry that is newer than <paramref name="last"/>, in its log or in a snapshot.</summary>
    public bool HasLostBeyond(LogPosition last) => _lost.Any(position => position > last);

    /// <summary>It has been given the entry since its node started, incomplete as it is and before it took part again.</summary>
    public bool HasRegained(LogPosition position) => IsIncomplete && _regained.Contains(position);

    /// <summary>What must be there at this instant, for a copy of the directory.</summary>
    public DurableShadow Copy()
    {
        var copy = new DurableShadow(committedWith);
        copy.Take(this);
        return copy;
    }

    /// <summary>Another directory is there instead, or an older image of it: what was there is lost.</summary>
    public void OnReplacedBy(DurableShadow other)
    {
        OnWiped();
        Take(other);
    }

    private void Take(DurableShadow other)
    {
        _log.AddRange(other._log);
        foreach (Submitted submitted in other._underWay) _underWay.Enqueue(submitted);
        _lost.UnionWith(other._lost);
        _owed.Clear();
        _owed.UnionWith(other._owed);
        _regained.Clear();
        _regained.UnionWith(other._regained);
        _first = other._first;
        (_snapshot, _vouchedIndex, _contradicted) = (other._snapshot, other._vouchedIndex, other._contradicted);
        _hasStarted = other._hasStarted;
        HardState = other.HardState;
        IsIncomplete = other.IsIncomplete;
        SaysRecovering = other.SaysRecovering;
        IsLossAccepted = other.IsLossAccepted;
    }

    /// <summary>The disk has been replaced by an empty one.</summary>
    public void OnWiped()
    {
        Losses++;
        _lost.UnionWith(Log);
        _underWay.Clear();
        _log.Clear();
        _first = 1;
        (_snapshot, _vouchedIndex, _contradicted) = (default, 0, default);
        HardState = default;
        IsIncomplete = false;
        SaysRecovering = false;
        IsLossAccepted = false;
    }

    public void OnRecoveryEnded()
    {
        IsIncomplete = false;
        IsLossAccepted = false;
        _owed.Clear();
    }

    /// <summary>The node takes its log to be what it was before it was damaged: an entry that it had then and does not have now, if there is one.</summary>
    public LogPosition? FindMissing(RaftLog log)
    {
        foreach (LogPosition owed in _owed)
        {
            if (owed.Index > log.Base.Index && !log.Contains(owed)) return owed;
        }

        return null;
    }

    /// <summary>
    /// The log begins anew behind a snapshot although it agrees with it and goes on: an entry that is dropped, and may have been counted; none if all is well.
    /// </summary>
    public LogPosition? FindDropped(PersistBatch batch, RaftLog log)
    {
        if (batch.TruncateFrom is null || log.Base.Index == 0 || log.LastIndex >= LogEnd || ReplacedFrom() <= LogEnd) return null;
        return LogEnd > log.Base.Index && HoldsInLog(log.Base) && batch.TruncateFrom <= log.Base.Index ? _log[^1] : null;
    }

    public void OnSubmitted(PersistBatch batch, RaftLog log)
    {
        LogPosition[] entries = batch.Fills.Count > 0 ? Filled(batch, log) : Positions(batch);
        _underWay.Enqueue(new Submitted(batch.Ticket, batch.HardState, batch.TruncateFrom, entries, batch.Recovery == RecoveryReason.None));
    }

    /// <summary>Of a batch that closes a gap: from its first fill to the end of the log, on disk already or not.</summary>
    private static LogPosition[] Filled(PersistBatch batch, RaftLog log)
    {
        var positions = new List<LogPosition>();
        for (long index = batch.Fills[0].Index; index <= log.LastIndex; index++) positions.Add(log[index].Position);
        return [.. positions];
    }

    /// <summary>The storage has said that everything up to <paramref name="ticket"/> is durable.</summary>
    public void OnDurable(long ticket)
    {
        while (_underWay.TryPeek(out Submitted? next) && next.Ticket <= ticket)
        {
            _underWay.Dequeue();
            if (next.TruncateFrom is { } from) Cut(from);
            foreach (LogPosition position in next.Entries)
            {
                Cut(position.Index);
                if (_log.Count == 0) _first = position.Index;
                _log.Add(position);
                if (IsIncomplete && !IsLossAccepted) _regained.Add(position);
            }

            HardState = next.HardState ?? HardState;
            if (next.EndsRecovery) SaysRecovering = false;
        }

        if (_contradicted != LogPosition.Origin) OnSnapshot(_contradicted, isOwn: false);
    }

    /// <summary>
    /// A snapshot is durable, written or received. Where the log says something else than it does, it counts when that has been cut: nothing was acknowledged
    /// before.
    /// </summary>
    /// <param name="last">Where it ends.</param>
    /// <param name="isOwn">
    /// The node has written it, perhaps of more than its log has on disk: others have that, and it has not acknowledged it.
    /// </param>
    public void OnSnapshot(LogPosition last, bool isOwn)
    {
        bool isBesideLog = _log.Count == 0 || last.Index < _first || (last.Index > LogEnd && last.Term >= _log[^1].Term);
        if (!isBesideLog && !HoldsInLog(last))
        {
            _contradicted = last;
            return;
        }

        if (last.Index > _snapshot.Index) _snapshot = last;
        if (!isOwn || last.Index <= LogEnd) _vouchedIndex = Math.Max(_vouchedIndex, last.Index);
    }

    /// <summary>
    /// Judges what was recovered. More than the shadow is fine (it was under way); less, or something else, is not, unless a batch under way
    /// was about to replace it, or a snapshot has.
    /// </summary>
    public void OnRecovered(NodeId node, NodeRecovery recovery)
    {
        JudgeHardState(node, recovery.HardState);
        long reached = Math.Max(recovery.Snapshot.Last.Index, recovery.Log.LastIndex);

        // The process may have ended while it put damage aside: what it has lost is written down before. Or power has taken the log's word of the snapshot.
        bool cannotKnow = IsSnapshotTaken && recovery.Storage.Recovery == RecoveryReason.UnsyncedLost;
        if (reached < _vouchedIndex && !cannotKnow && recovery.Storage is { Damage.Length: 0, Recovery: not RecoveryReason.Damaged })
            throw new ViolationException($"DUR {node} lost its snapshot up to {_vouchedIndex}; recovered {recovery.Snapshot}");
        IsLossAccepted = IsSnapshotTaken = false;
        _regained.Clear();
        if (recovery.Storage.Recovery == RecoveryReason.None)
        {
            JudgeLog(node, recovery);
            if (SaysRecovering && _log.Count == 0 && _underWay.All(static batch => batch.Entries.Length == 0 && !batch.EndsRecovery)) JudgeReturn(node, recovery);
            else if (_hasStarted) JudgeOrder(node, recovery);
            IsIncomplete = false;
            SaysRecovering = false;
            _owed.Clear();
        }
        else
        {
            Losses++;
            _lost.UnionWith(Log);
            if (!SaysRecovering) _owed.UnionWith(_log.Where(position => position.Index < ReplacedFrom()));
            IsIncomplete = true;
            SaysRecovering = true;
        }

        // What a disk holds at the first start of its node has been given to it.
        _hasStarted = true;
        _underWay.Clear();
        _log.Clear();
        RaftLog log = recovery.Log;
        _first = log.FirstIndex;
        for (long index = log.FirstIndex; index <= log.LastIndex; index++) _log.Add(log[index].Position);
        (_snapshot, _contradicted) = (recovery.Snapshot.Last, default);
        _vouchedIndex = _snapshot.Index;
        HardState = recovery.HardState;
    }

    private void JudgeHardState(NodeId node, HardState recovered)
    {
        if (recovered.Term > HardState.Term || (recovered.Term == HardState.Term && recovered.VotedFor == HardState.VotedFor)) return;
        if (HardState.VotedFor.IsNone && recovered.Term == HardState.Term) return;
        throw new ViolationException($"DUR {node} forgot its hard state: was {HardState}, recovered {recovered}");
    }

    /// <summary>A start ends a recovery by itself when a lost file is back. The node must then have every entry that it had before.</summary>
    private void JudgeReturn(NodeId node, NodeRecovery recovery)
    {
        if (FindMissing(recovery.Log) is { } missing) throw new ViolationException($"DUR {node} ends its recovery at a start, and lacks entry {missing}");
    }

    private void JudgeLog(NodeId node, NodeRecovery recovery)
    {
        // A log that ends before the snapshot, or differs from it, has been overtaken by it.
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
    /// A batch that was under way has put another entry there: a peer has returned a damaged entry, and the log had an obsolete one in its place (Y5).
    /// </summary>
    private bool IsReplaced(long index, RaftLog found)
    {
        foreach (Submitted submitted in _underWay)
        {
            if (Array.Exists(submitted.Entries, entry => entry.Index == index && found.Contains(entry))) return true;
        }

        return false;
    }

    /// <summary>
    /// What is recovered is what came of the batches up to one of them, or up to an entry of one: nothing of a newer batch without the older ones (D9).
    /// </summary>
    private void JudgeOrder(NodeId node, NodeRecovery recovery)
    {
        RaftLog found = recovery.Log;

        // A log that begins anew behind its snapshot has been given up: what it had was not committed, or is in the snapshot.
        if (found.LastIndex == found.Base.Index) return;
        var log = new List<LogPosition>(_log);
        long first = _first;
        bool isPrefix = IsSame(found, log, first);
        foreach (Submitted submitted in _underWay)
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

        if (!isPrefix) throw new ViolationException($"ORD {node} has recovered a log up to {found.Last} that is no prefix of what was submitted to its disk");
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

    /// <summary>From which index on something was about to be replaced when the process ended.</summary>
    private long ReplacedFrom()
    {
        long from = long.MaxValue;
        foreach (Submitted submitted in _underWay) from = Math.Min(from, submitted.TruncateFrom ?? from);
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
