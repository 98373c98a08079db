using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Invariants;

/// <summary>
/// Checks the two clocks in new entries against the simulator's true time: the timestamp, which is the cluster's elapsed time, and the date, which is
/// wall-clock time. The timestamps of any two entries of a log must not be further apart than the time that has truly elapsed. A new leader's first
/// timestamp must include all the time up to the last heartbeat that it or its voters received (L4). Every entry of level 0.4 has a date, and one wrong
/// clock among two or more voters never moves it away from the true date (L5). Timestamps and dates depend on the monotonic clocks, so they are
/// checked only until one of those clocks jumps or runs too fast.
/// </summary>
internal sealed class TimeChecker(SimulatedWorld world, RunPlan plan)
{
    /// <summary>The rounding error that each change of leader may introduce, because timestamps are whole milliseconds.</summary>
    private const double RoundingMs = 2;

    private readonly Dictionary<LogPosition, Written> _entries = [];
    private readonly Dictionary<(long Index, TimeSpan Stamp), TimeSpan> _commandTimes = [];
    private readonly Dictionary<long, LeadershipTerm> _leadershipTerms = [];
    private readonly ReceivedHeartbeat[] _heartbeats = new ReceivedHeartbeat[plan.NodeCount];

    /// <summary>For each election term and candidate, the earliest of the last heartbeats that the candidate's voters had received.</summary>
    private readonly Dictionary<(long Term, NodeId Candidate), ReceivedHeartbeat> _votes = [];

    /// <summary>Returns the true time at which a leader appended a command, or null if that was not in this run.</summary>
    public TimeSpan? TrueTimeOf(long index, TimeSpan stamp) => _commandTimes.TryGetValue((index, stamp), out TimeSpan at) ? at : null;

    /// <summary>Checks a node after an input or a pass.</summary>
    /// <param name="node">A running node.</param>
    /// <param name="at">The true time at which the node read its clock.</param>
    public void Observe(SimulatedNode node, TimeSpan at)
    {
        RaftNode raft = node.Node!.Raft;
        if (raft.IsLeader) CheckLeadershipTerm(node, raft, at);

        // A node tracks the time only of the leader whose entry is the last in its log, and does not recover an earlier leader's time if that entry is
        // truncated.
        if (_heartbeats[node.Position].Term != raft.Log.Last.Term) _heartbeats[node.Position] = default;
    }

    private void CheckLeadershipTerm(SimulatedNode node, RaftNode raft, TimeSpan at)
    {
        if (!_leadershipTerms.TryGetValue(raft.Term, out LeadershipTerm? leadership) || leadership.Leader != (node.Position, node.IncarnationNumber))
        {
            long first = raft.Log.LastIndex;
            while (first > raft.Log.FirstIndex && raft.Log[first - 1].Term == raft.Term) first--;
            _leadershipTerms[raft.Term] = leadership = new LeadershipTerm((node.Position, node.IncarnationNumber), raft.Log[first].Stamp.Time, at)
            {
                NextIndex = first,
            };
        }

        leadership.RoundStarts.TryAdd(raft.Round, at);
        for (; leadership.NextIndex <= raft.Log.LastIndex; leadership.NextIndex++) CheckEntry(node, raft.Log[leadership.NextIndex], at);
    }

    /// <summary>Records a heartbeat that a node has processed.</summary>
    public void OnHeartbeat(SimulatedNode node, in Heartbeat heartbeat)
    {
        RaftNode raft = node.Node!.Raft;
        bool isFollowed = raft.Term == heartbeat.Term && raft.Log.Last.Term == heartbeat.Term && raft.Membership.Level >= FeatureLevel.Fourth;
        if (!isFollowed || heartbeat.Time == TimeSpan.Zero || heartbeat.Round == 0) return;
        if (_leadershipTerms.TryGetValue(heartbeat.Term, out LeadershipTerm? leadership)
            && leadership.RoundStarts.TryGetValue(heartbeat.Round, out TimeSpan sentAt))
            _heartbeats[node.Position] = new ReceivedHeartbeat(node.IncarnationNumber, heartbeat.Term, sentAt);
    }

    /// <summary>Records a vote that a node sends.</summary>
    public void OnVote(SimulatedNode voter, NodeId candidate, in VoteResponse vote)
    {
        if (!vote.Granted) return;
        ReceivedHeartbeat lastHeartbeat = LastHeartbeatOf(voter, voter.Node!.Raft.Log.Last.Term);
        if (_votes.TryGetValue((vote.Term, candidate), out ReceivedHeartbeat other))
            lastHeartbeat = other.Term != lastHeartbeat.Term ? default : other.SentAt < lastHeartbeat.SentAt ? other : lastHeartbeat;
        _votes[(vote.Term, candidate)] = lastHeartbeat;
    }

    private ReceivedHeartbeat LastHeartbeatOf(SimulatedNode node, long term) => _heartbeats[node.Position] is var lastHeartbeat
        && lastHeartbeat.IncarnationNumber == node.IncarnationNumber && lastHeartbeat.Term == term ? lastHeartbeat : default;

    private void CheckEntry(SimulatedNode leader, in Entry entry, TimeSpan at)
    {
        leader.Node!.Raft.Log.TryTermAt(entry.Index - 1, out long previousTerm);
        bool isFirst = previousTerm != entry.Term, isKnown = _entries.TryGetValue(new LogPosition(previousTerm, entry.Index - 1), out Written previous);
        double leadMs = entry.Stamp.Time.TotalMilliseconds - (at.TotalMilliseconds * (1 + plan.Clocks.Drift));
        double leadMsMax = isKnown ? previous.LeadMs + (isFirst ? RoundingMs : 0) : leadMs;
        if (leadMs > leadMsMax + RoundingMs && !world.HasClockFault)
        {
            throw new ViolationException(
                $"TIME {leader.Id} stamps {entry.Position} {leadMs - leadMsMax:0} ms ahead of the time that has really elapsed since an earlier entry");
        }
        if (isFirst) CheckNoTimeLost(leader, entry, previousTerm);
        if (plan.Machine is { IsService: true }) _commandTimes[(entry.Index, entry.Stamp.Time)] = at;

        RecordedDate? recorded = RecordedDate.FromEntry(entry);
        if (recorded is null && entry.Stamp.Level >= FeatureLevel.Fourth && (isFirst || (isKnown && previous.Date is null)))
            throw new ViolationException($"TIME {leader.Id} appends {entry} without a date");
        if (recorded is { } date && (isKnown || entry.Index == 1)) CheckDate(leader, entry, date, previous.Date, at);
        _entries[entry.Position] = new Written(Math.Min(leadMs, leadMsMax), recorded ?? previous.Date);
    }

    private void CheckNoTimeLost(SimulatedNode leader, in Entry first, long previousTerm)
    {
        ReceivedHeartbeat own = LastHeartbeatOf(leader, previousTerm), voted = _votes.GetValueOrDefault((first.Term, leader.Id));
        ReceivedHeartbeat lastHeartbeat = voted.Term == previousTerm && voted.SentAt > own.SentAt ? voted : own;
        if (lastHeartbeat.Term == 0) return;
        LeadershipTerm before = _leadershipTerms[previousTerm];
        TimeSpan lost = before.FirstStamp + ((lastHeartbeat.SentAt - before.BeganAt) * (1 - plan.Clocks.Drift)) - first.Stamp.Time;
        if (lost.TotalMilliseconds > RoundingMs && first.Stamp.Time < EntryStamp.TimeMax && !world.HasClockFault)
        {
            throw new ViolationException(
                $"TIME {leader.Id} begins term {first.Term} with a time that omits {lost.TotalMilliseconds:0} ms in which term {previousTerm} had a leader");
        }
    }

    private void CheckDate(SimulatedNode leader, in Entry entry, RecordedDate date, RecordedDate? before, TimeSpan at)
    {
        long dateMs = date.DateMsAt(entry.Stamp.Time), trueMs = WallClocks.TrueDateMsAt(at);
        ReadOnlySpan<NodeId> voters = leader.Node!.Raft.MembershipAt(entry.Index - 1).Voters;

        // With only two clocks, only a previously recorded date can break the tie.
        if (voters.Length < (before is null ? 3 : 2))
        {
            // A leader that is leaving the cluster uses the date of the remaining voters.
            if (!voters.Contains(leader.Id)) return;
            long offMs = Math.Abs(dateMs - world.WallClocks.DateMsAt(leader.Position, at));
            if (offMs > Timekeeper.DateToleranceMs + RoundingMs && !world.HasClockFault)
            {
                throw new ViolationException(
                    $"TIME {leader.Id} has no clock that could outvote its own, but records a date in {entry.Position} that is {offMs} ms off its own clock");
            }
            return;
        }

        // The first date of an older release's log cannot wait for a voter that stays silent. Neither can that of a cluster that was formed
        // before the run, whose simulated log lacks the date that all voters would have agreed on.
        bool IsSilent(NodeId voter) => leader.Node.Raft.ProgressOf(voter) is { HeardAt: null };
        if (before is null && (entry.Index > 1 || !plan.IsForming) && voters.ToArray().Any(IsSilent)) return;

        // A clock reading may have been in flight since the run began. Wrong clocks are off by hours.
        double allowedMs = Math.Abs((before?.DateMsAt(entry.Stamp.Time) ?? trueMs) - trueMs)
            + at.TotalMilliseconds + Timekeeper.DateToleranceMs + WallClocks.SkewMsMax;
        if (Math.Abs(dateMs - trueMs) > allowedMs && world.WallClocks.WrongCount <= 1 && !world.HasClockFault)
            throw new ViolationException(
                $"TIME {leader.Id} records a date in {entry.Position} that is {dateMs - trueMs} ms off, though only one clock is wrong");
    }

    /// <param name="LeadMs">
    /// The smallest amount, in milliseconds, by which this entry or an earlier one in its log was ahead of the fastest sound clock.
    /// </param>
    /// <param name="Date">The last date that the log has recorded up to this entry.</param>
    private readonly record struct Written(double LeadMs, RecordedDate? Date);

    /// <summary>The last heartbeat that a node received in one incarnation, and the true time at which its round began.</summary>
    private readonly record struct ReceivedHeartbeat(int IncarnationNumber, long Term, TimeSpan SentAt);

    private sealed record LeadershipTerm((int Position, int Life) Leader, TimeSpan FirstStamp, TimeSpan BeganAt)
    {
        public long NextIndex { get; set; }

        public Dictionary<long, TimeSpan> RoundStarts { get; } = [];
    }
}
