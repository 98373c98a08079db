using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Trials.RaftParts;

namespace DEngine.Simulation.Trials.BareRaft;

/// <summary>
/// Another node that leads a term. Its log is a beginning of that of the node under trial, and then its own entries. Now and then it lacks what is committed,
/// as after an accepted loss.
/// </summary>
internal sealed class RivalLeader
{
    private readonly Chooser _draw;
    private readonly RaftNode _raft;
    private readonly LogPosition _base;
    private readonly List<Entry> _entries = [];
    private long _commit;
    private long _round;

    public RivalLeader(Chooser draw, RaftNode raft, NodeId id, long term)
    {
        (_draw, _raft, Id, Term, _base) = (draw, raft, id, term, raft.Log.Base);
        long kept = draw.Chance(0.5) ? raft.Log.LastIndex : draw.Between(draw.Chance(0.1) ? _base.Index : raft.CommitIndex, raft.Log.LastIndex);
        for (long index = _base.Index + 1; index <= kept; index++) _entries.Add(raft.Log[index]);
        Grow();
    }

    public NodeId Id { get; }

    public long Term { get; }

    private LogPosition Last => _entries[^1].Position;

    /// <summary>Any part of the log, or a heartbeat.</summary>
    public object Speak()
    {
        if (_draw.Chance(0.25)) Grow();
        if (_draw.Chance(0.4)) _commit = _draw.Between(_commit, Last.Index);
        if (_draw.Chance(0.35)) return new Heartbeat(Term, _commit, _draw.Chance(0.2) ? 0 : ++_round);
        long likely = Math.Clamp(_raft.Log.LastIndex - _draw.Below(2), _base.Index, Last.Index);
        int skipped = (int)((_draw.Chance(0.6) ? likely : _draw.Between(_base.Index, Last.Index)) - _base.Index);
        Entry[] entries = [.. _entries.GetRange(skipped, Math.Min(_entries.Count - skipped, _draw.Below(4)))];
        var request = new AppendRequest(Term, skipped == 0 ? _base : _entries[skipped - 1].Position, _commit, _round, entries.Length);
        if (entries.Length == 0 || _draw.Chance(0.92)) return new Append(request, entries);
        if (entries[^1].Kind != EntryKind.Membership && _draw.Chance(0.5))
        {
            entries[^1] = entries[^1] with { Kind = EntryKind.Omitted };
            return new Append(request, entries);
        }

        entries[^1] = entries[^1] with { Kind = EntryKind.Membership, Payload = default };
        return new Append(request, entries, ImpossibleWord.UnreadableMembers);
    }

    public RecoveryNotice NameTarget(ulong recovery) => new(Term, RecoveryStep.Target, recovery, Last, RecoveryReason.None, true, true, default);

    /// <summary>An append that denies an entry which this leader has given; null: it has given none.</summary>
    public Append? Deny()
    {
        if (_raft.Term != Term || _raft.AgreedIndex <= _raft.Log.Base.Index) return null;
        long index = _draw.Between(Math.Max(_raft.Log.FirstIndex, _raft.AgreedIndex - 1), _raft.AgreedIndex);
        Entry other = _raft.Log[index] with { Position = new LogPosition(_raft.Log[index].Term == Term ? Term - 1 : Term, index) };
        LogPosition previous = index == _raft.Log.FirstIndex ? _raft.Log.Base : _raft.Log[index - 1].Position;
        return _draw.Chance(0.5)
            ? new Append(new AppendRequest(Term, other.Position, _commit, _round, 0), [], ImpossibleWord.ChangedEntry)
            : new Append(new AppendRequest(Term, previous, _commit, _round, 1), [other], ImpossibleWord.ChangedEntry);
    }

    private void Grow()
    {
        var position = new LogPosition(Term, _base.Index + _entries.Count + 1);

        // Time never goes back along a log. It stands still at this leader, so the node's own clock decides the cluster's time.
        EntryStamp stamp = _entries.Count > 0 ? _entries[^1].Stamp : default;
        if (position.Index > 1 && _draw.Chance(0.8))
        {
            _entries.Add(new Entry(position, EntryKind.Noop, default, stamp));
            return;
        }

        HistoryId history = _raft.Identity.IsNone || _raft.History.IsFormed ? _raft.History : Chooser.History;
        _entries.Add(new Entry(position, EntryKind.Membership, MembershipFormat.Write(RaftStart.DrawMembers(_draw, _raft.Id, history)), stamp));
    }
}
