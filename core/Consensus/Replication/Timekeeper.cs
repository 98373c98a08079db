using DEngine.Core.Raft;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Replication;

/// <summary>
/// Tracks two clocks of the cluster: its elapsed time, which is monotonic and stamped on every entry (L4), and its date, which is the wall-clock time
/// on which the voters agree (L5). Both travel in messages that are sent anyway: a heartbeat carries the leader's elapsed time, its response carries
/// the follower's date, and a vote response carries both.
/// </summary>
/// <param name="state">The node's state.</param>
/// <param name="dateMsAt">The node's wall clock at a monotonic time, in Unix milliseconds, or null if the node has none.</param>
internal sealed class Timekeeper(RaftState state, Func<TimeSpan, long?> dateMsAt)
{
    /// <summary>
    /// The recorded date is kept while the voters' clocks are within this distance of it, so that their jitter causes no writes and no jumps of the
    /// date.
    /// </summary>
    public const long DateToleranceMs = 100;

    /// <summary>
    /// After this long without an entry, a leader appends a no-op for its timestamp. That bounds the time that is lost if all nodes are killed.
    /// </summary>
    private static readonly TimeSpan IdleEntryInterval = TimeSpan.FromSeconds(2);

    private readonly ClusterClock _clock = new(state.Now);
    private readonly VoterDates _voterDates = new();
    private RecordedDate? _recordedDate;
    private TimeSpan _lastStamp;
    private TimeSpan _votesRequestedAt;

    /// <summary>The cluster's elapsed time, as far as this node knows it.</summary>
    public TimeSpan ClusterTime => _clock.Stamp(state.Now);

    /// <summary>The date that the log has recorded last, whether or not that entry has been applied.</summary>
    public RecordedDate? LoggedDate => _recordedDate;

    public bool IsLogIdle => ClusterTime - _lastStamp >= IdleEntryInterval;

    /// <summary>Whether the voters' clocks no longer agree with the date that the log has recorded.</summary>
    public bool HasDateChanged => DateToRecord() != _recordedDate;

    /// <summary>
    /// Whether the log's first date should wait for a voter's clock, because no earlier date can break a tie. A voter that is down gets one election timeout.
    /// </summary>
    public bool AwaitsVoterDate => _recordedDate is null && OwnDateMs is not null && state.Now - _votesRequestedAt < state.Options.ElectionTimeoutMax
        && _voterDates.LacksVoter(state.Membership.Voters, state.Id);

    private long? OwnDateMs => dateMsAt(state.Now) is { } dateMs ? EntryDate.Clamp(dateMs) : null;

    public TimeSpan ClusterTimeAt(TimeSpan now) => _clock.Stamp(now);

    /// <summary>The date that the leader's next no-op or configuration entry records, or null if there is none.</summary>
    public RecordedDate? DateToRecord()
    {
        long? recordedMs = _recordedDate?.DateMsAt(ClusterTime);
        if (_voterDates.Agree(state.Membership.Voters, state.Id, OwnDateMs, recordedMs, state.Now) is not { } agreedMs) return null;
        agreedMs = EntryDate.Clamp(agreedMs);
        return recordedMs is not null && Math.Abs(agreedMs - recordedMs.Value) <= DateToleranceMs ? _recordedDate : RecordedDate.Of(agreedMs, ClusterTime);
    }

    public void OnAppended(in Entry entry)
    {
        _clock.Follow(entry.Term, entry.Stamp.Time, state.Now);
        _lastStamp = entry.Stamp.Time;
        if (RecordedDate.FromEntry(entry) is { } date) _recordedDate = date;
    }

    /// <summary>Adopts the times of a restored snapshot, unless the log has later ones.</summary>
    public void OnStateRestored(LogPosition last, TimeSpan time, RecordedDate? date, TimeSpan now)
    {
        bool isNewest = state.Log.LastIndex == last.Index;
        if (isNewest) _clock.Follow(last.Term, time, now);
        _recordedDate = isNewest ? date : _recordedDate ?? date;
    }

    /// <summary>A follower forgets the other voters' clocks, because those readings would be stale by the time it is elected.</summary>
    public void OnLeaderContact() => _voterDates.Clear();

    /// <summary>Follows the time in a heartbeat, but only if that leader wrote the last entry of this node's log.</summary>
    public void OnHeartbeat(in Heartbeat heartbeat)
    {
        if (state.Log.Last.Term == heartbeat.Term) _clock.Follow(heartbeat.Term, heartbeat.Time, state.Now);
    }

    /// <summary>Returns the time for a heartbeat, or zero if the cluster keeps none, and remembers it for the next leader.</summary>
    public TimeSpan StampHeartbeat(long term)
    {
        if (!HasClusterTime) return TimeSpan.Zero;
        _clock.Follow(term, ClusterTime, state.Now);
        return ClusterTime;
    }

    /// <summary>
    /// This node's date for a response to a peer, or 0 if it has none. Nodes exchange dates at every feature level, so that the first entry with a date can
    /// record the median.
    /// </summary>
    public long DateMs => OwnDateMs ?? 0;

    public VoterClocks Clocks => HasClusterTime ? new VoterClocks(DateMs, _clock.Term, _clock.Newest) : new VoterClocks(DateMs, 0, TimeSpan.Zero);

    private bool HasClusterTime => EntryRules.Of(state.Membership.Level).HasDates;

    public void OnVotesRequested() => _votesRequestedAt = state.Now;

    /// <summary>Catches up with the elapsed time in a vote response. A leader must not call this, because its time would jump.</summary>
    public void OnVoterTime(in VoterClocks clocks) => _clock.OnVoter(clocks.Term, clocks.Time, state.Now);

    /// <summary>Records the date in a vote response, and returns whether it is the first from that voter.</summary>
    public bool RecordVoterDate(NodeId voter, long dateMs) => RecordDate(voter, dateMs, _votesRequestedAt);

    /// <summary>Records a date that a member read after <paramref name="askedAt"/>, and returns whether it is the first from that member.</summary>
    public bool RecordDate(NodeId member, long dateMs, TimeSpan askedAt) => dateMs != 0 && _voterDates.OnDateReceived(member, dateMs, askedAt, state.Now);
}
