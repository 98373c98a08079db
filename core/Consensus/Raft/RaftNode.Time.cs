using DEngine.Core.Replication;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Raft;

/// <summary>
/// Elapsed time (L4) and the date (L5). Both travel with messages that are sent anyway: a heartbeat has the leader's elapsed time, its answer the follower's
/// date, and the answer to a candidate has both.
/// </summary>
public sealed partial class RaftNode
{
    /// <summary>The recorded date stays while the voters' clocks are within so much of it, so that their jitter writes nothing and steps nothing.</summary>
    internal const long DateToleranceMs = 100;

    /// <summary>After so long without an entry, a leader writes one for the sake of its stamp. This bounds the time that is lost when all nodes are killed.</summary>
    internal static readonly TimeSpan IdleEntryInterval = TimeSpan.FromSeconds(2);

    private readonly ClusterClock _clusterClock;
    private readonly VoterDates _voterDates = new();
    private RecordedDate? _recordedDate;
    private TimeSpan _lastStamp;
    private TimeSpan _votesAskedAt;
    private TimeSpan _nextDateCheckAt;

    /// <summary>The newest entry by which this leader has recorded the date.</summary>
    private long _datedIndex;

    /// <inheritdoc cref="Nodes.NodePorts.DateMsAt"/>
    internal Func<TimeSpan, long>? DateMsAt { get; init; }

    /// <summary>The cluster's time, as far as it is known here.</summary>
    internal TimeSpan ClusterTime => _clusterClock.Stamp(_now);

    private long? OwnDateMs => DateMsAt is null ? null : EntryDate.Clamp(DateMsAt(_now));

    /// <summary>An upgrade waits for that, because its entry has no earlier date that could decide between two clocks.</summary>
    private bool LacksVoterDate => DateMsAt is not null && _voterDates.LacksVoter(Membership.Voters, Id);

    /// <summary>What an entry that is proposed at an instant is stamped with.</summary>
    internal TimeSpan ClusterTimeAt(TimeSpan now) => _clusterClock.Stamp(now);

    /// <summary>The state has been restored from a snapshot. Its times count where the log has no later ones.</summary>
    internal void OnStateRestored(LogPosition last, TimeSpan time, RecordedDate? date, TimeSpan now)
    {
        if (Log.LastIndex == last.Index) _clusterClock.Follow(last.Term, time, now);
        _recordedDate = Log.LastIndex == last.Index ? date : _recordedDate ?? date;
    }

    /// <summary>As leader, appends a no-op if the date has stepped, or if the log has been idle for long.</summary>
    /// <param name="whenIdle">Whether an idle log gets one too.</param>
    /// <param name="now">The instant of the pass.</param>
    internal void RecordTimes(bool whenIdle, TimeSpan now)
    {
        AdvanceTo(now);
        if (!TakesProposals || now < _nextDateCheckAt || Membership.Level < FeatureLevel.Fourth || CommitIndex < _datedIndex) return;
        _nextDateCheckAt = now + (_options.HeartbeatInterval / 2);

        // On a very thin link these entries could outrun a snapshot, and its peer would need one after the other.
        bool isIdle = whenIdle && CommitIndex == Log.LastIndex && ClusterTime - _lastStamp >= IdleEntryInterval && !Pin.IsAdvancing;
        if (isIdle || DateToRecord() != _recordedDate) Propose(EntryKind.Noop, ReadOnlyMemory<byte>.Empty, now, out _);
    }

    private RecordedDate? DateToRecord()
    {
        long? recordedMs = _recordedDate?.DateMsAt(ClusterTime);
        if (_voterDates.Agree(Membership.Voters, Id, OwnDateMs, recordedMs, _now) is not { } agreedMs) return null;
        agreedMs = EntryDate.Clamp(agreedMs);
        return recordedMs is not null && Math.Abs(agreedMs - recordedMs.Value) <= DateToleranceMs ? _recordedDate : RecordedDate.Of(agreedMs, ClusterTime);
    }

    /// <summary>The payload of this leader's next entry, with the date if an entry of its kind records one.</summary>
    private ReadOnlyMemory<byte> WithDate(EntryKind kind, ReadOnlyMemory<byte> payload, FeatureLevel level)
    {
        if (kind is not (EntryKind.Noop or EntryKind.Membership) || level < FeatureLevel.Fourth) return payload;
        _datedIndex = Log.LastIndex + 1;
        return DateToRecord() is { } date ? date.AddTo(kind, payload.Span, ClusterTime) : payload;
    }

    private void FollowTimes(in Entry last)
    {
        _clusterClock.Follow(last.Term, last.Stamp.Time, _now);
        _lastStamp = last.Stamp.Time;
        if (RecordedDate.In(last) is { } date) _recordedDate = date;
    }

    /// <summary>Two programs that know level 0.4 tell each other their dates before the cluster is at that level, so that its first entry has the median.</summary>
    private bool KnowsTimes(NodeId peer) => _options.KnownLevel >= FeatureLevel.Fourth && SaidBy(peer).Incarnation.Level >= FeatureLevel.Fourth;

    private long DateMsFor(NodeId peer) => KnowsTimes(peer) ? OwnDateMs ?? 0 : 0;

    private TimeSpan TimeForHeartbeat(NodeId peer)
    {
        // An older program drops a heartbeat with a time, and may then never send a frame. Only its greeting shows that it has taken the peer's place.
        if (Membership.Level < FeatureLevel.Fourth || !KnowsTimes(peer) || _gate.LevelOf(peer) < FeatureLevel.Fourth) return TimeSpan.Zero;

        // A leader that steps down tells this time to its successor, as any voter does.
        _clusterClock.Follow(Term, ClusterTime, _now);
        return ClusterTime;
    }

    private VoterClocks ClocksFor(NodeId candidate) => Membership.Level >= FeatureLevel.Fourth && KnowsTimes(candidate)
        ? new VoterClocks(DateMsFor(candidate), _clusterClock.Term, _clusterClock.Newest)
        : new VoterClocks(DateMsFor(candidate), 0, TimeSpan.Zero);

    private void OnVoterClocks(NodeId voter, in VoterClocks clocks)
    {
        // A late answer must not make a leader's time jump.
        if (!IsLeader) _clusterClock.OnVoter(clocks.Term, clocks.Time, _now);
        OnDate(voter, clocks.DateMs, _votesAskedAt);
    }

    private void OnDate(NodeId member, long dateMs, TimeSpan askedAt)
    {
        if (dateMs != 0 && _voterDates.OnHeard(member, dateMs, askedAt, _now)) _nextDateCheckAt = _now;
    }
}
