using DEngine.Core.Log;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Leaders;

/// <summary>Appends a leader's own entries to the log, stamped with its term, the cluster's time and, where an entry records one, the date (L1, L5).</summary>
internal sealed class LeaderLog(RaftState state, ILeaderHost host, Timekeeper time, long term)
{
    private TimeSpan _nextDateCheckAt;

    /// <summary>The index of the newest entry in which this leader has recorded the date.</summary>
    private long _datedIndex;

    /// <summary>The index of the entry in which this leader has raised an old feature level, or 0 if there is none.</summary>
    private long _raisedIndex;

    public long Term => term;

    /// <summary>Whether an entry of this term is committed. Until then, the leader does not know how much of its log is committed (paper §8).</summary>
    public bool HasCommittedInTerm => state.Commitment.HasCommittedInTerm;

    /// <summary>
    /// Whether the cluster has the data of an older release, so that this leader must raise the feature level before it accepts a command (Z14). A test's
    /// node that writes such data, or has no data directory, is exempt.
    /// </summary>
    public bool HasOldLevel => state.Membership.Level < FeatureLevel.OldestServed
        && !state.Membership.IsInitial && host.Stamp.Incarnation.Level >= FeatureLevel.OldestServed;

    /// <summary>Whether this leader may confirm reads. If it has found an old feature level, the entry that raises it must be committed first.</summary>
    public bool MayServeReads => HasCommittedInTerm && !HasOldLevel && state.CommitIndex >= _raisedIndex;

    /// <summary>Holds back the newest client writes for a moment, so that they are stored and sent in one batch.</summary>
    public WriteGathering Gathering { get; } = new(state.Log, state.Options.GatherInterval);

    public LogPosition Append(EntryKind kind, ReadOnlyMemory<byte> payload) => Append(kind, payload, state.Membership.Level);

    public LogPosition Append(EntryKind kind, ReadOnlyMemory<byte> payload, FeatureLevel level)
    {
        RaftLog log = state.Log;
        var position = new LogPosition(term, log.LastIndex + 1);
        if (kind is EntryKind.Noop or EntryKind.Membership && EntryRules.Of(level).HasDates)
        {
            _datedIndex = position.Index;
            if (time.DateToRecord() is { } date) payload = date.AddTo(kind, payload.Span, time.ClusterTime);
        }

        var entry = new Entry(position, kind, log.Keep(kind, payload), new EntryStamp(time.ClusterTime, level));
        bool isLater = log.LastIndex == log.Base.Index || entry.Stamp.Time >= log[log.LastIndex].Stamp.Time;
        Invariant.Holds(isLater, "entry timestamps never decrease along a log (L1)", entry.Stamp, log.Last);
        Gathering.Append(entry, state.Effects.Persist, state.Now);
        host.OnAppended(entry);
        return position;
    }

    /// <summary>Records that the last entry has raised an old feature level.</summary>
    public void OnOldLevelRaised()
    {
        Invariant.Holds(_raisedIndex == 0 && !HasOldLevel, "a leader raises an old feature level once, to one that is served (Z14)", _raisedIndex, term);
        _raisedIndex = state.Log.LastIndex;
    }

    /// <summary>
    /// Starts a periodic comparison of the recorded date with the voters' clocks. Returns false if none is due, or the last date is not committed yet.
    /// </summary>
    public bool TryBeginDateCheck()
    {
        if (state.Now < _nextDateCheckAt || !EntryRules.Of(state.Membership.Level).HasDates || state.CommitIndex < _datedIndex) return false;
        _nextDateCheckAt = state.Now + (state.Options.HeartbeatInterval / 2);
        return true;
    }

    /// <summary>The first reading of a voter's clock can change the median, so the next date check does not wait.</summary>
    public void OnFirstVoterDate() => _nextDateCheckAt = state.Now;
}
