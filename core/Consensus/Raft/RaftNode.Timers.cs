using DEngine.Core.Elections;
using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Replication;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Raft;

public sealed partial class RaftNode
{
    /// <summary>How many election timeouts a read of a snapshot may wait behind one step of the state machine that is being saved.</summary>
    private const int TimeoutsBehindSave = 100;

    private readonly HeartbeatTimer _heartbeat;
    private TimeSpan _nextHandOverForRoomAt;

    /// <summary>When <see cref="Tick"/> next has something to do, which lies ahead when a pass is over (S4). Calling it earlier does no harm.</summary>
    public TimeSpan NextDeadline
    {
        get
        {
            if (Role != Role.Leader) return _election.Deadline;
            TimeSpan next = _heartbeat.Deadline;
            TimeSpan quorum = _progress.QuorumContact(Membership, _now) + _options.ElectionTimeoutMax;
            if (!IsAlone && quorum < next) next = quorum;
            if (_transfer.Deadline is { } end && end < next) next = end;
            if (!IsAlone && BusySince is { } since)
            {
                TimeSpan patience = since + (_options.ElectionTimeoutMax * (_now - since < _options.ElectionTimeoutMax ? 1 : 2));
                if (patience < next) next = patience;
            }

            if (_gathering.Deadline is { } batch && batch < next) next = batch;
            if (_notices.Deadline is { } notice && notice < next) next = notice;
            if (_appendSpares.Deadline is { } append && append < next) next = append;
            if (_roundSpares.Deadline is { } held && held < next) next = held;
            if (_reads.HasNew && NextRoundAt is var round && round < next) next = round;
            if (NextSnapshotBytesAt() is { } at && at < next) next = at;
            return next;
        }
    }

    /// <summary>Lets time pass.</summary>
    public void Tick(TimeSpan now)
    {
        AdvanceTo(now);
        if (Role == Role.Leader)
        {
            TickLeader();
            return;
        }

        if (now < _election.Deadline) return;
        _election.OnTimeout(now, DrawElectionTimeout());

        // Other voters forget a silent leader when they campaign.
        bool neverCampaigns = IsWitness || Membership.WasRemoved(Id) || !Counts;
        if (neverCampaigns && !Leader.IsNone) BecomeFollower(Term, NodeId.None);
        if (_election.IsBound(now)) return;

        // A witness does not campaign, nor does a node that has not heard of its vote, or of being a member. It may be needed, and an order goes by the
        // answers there too (Y3).
        bool campaigns = MayCampaign || IsNeeded;
        if (IsRecovering && (campaigns || (IsMember && !Membership.WasRemoved(Id)))) AskAround();
        if (!campaigns || Abstains(now)) return;
        if (WaitsForMembers)
        {
            TellOfWaiting();
            return;
        }

        // A node that waits for its disk would only raise the term, again and again, and disturb a slower candidate.
        if (HungSince is { } since && (IsStoringVote || now - since >= _options.ElectionTimeoutMax * 2)) return;
        if (Counts && Log.Last >= RequiredLast) StartPreVote();
    }

    private void TickLeader()
    {
        if (_now - _progress.QuorumContact(Membership, _now) >= _options.ElectionTimeoutMax && !IsAlone)
        {
            // Check-quorum (thesis §6.2): this leader is cut off from a majority, and another node may be leader already.
            Effects.Events.Add(new SteppedDown("a majority has not responded within an election timeout"));
            BecomeFollower(Term, NodeId.None);
            return;
        }

        if (!IsAlone && BusySince is { } since && GivesUpOnDisk(_now - since)) return;
        if (_now >= _transfer.Deadline) _transfer.End();
        if (_now < _heartbeat.Deadline || GivesUpOnCommits()) return;
        FeedWitnesses();
        HandOverIfOthersHaveRoom();
        BroadcastHeartbeat();
        _heartbeat.Advance(_now);
        if (Tenure.RenewalInterval(ShortestProtection, _options.HeartbeatInterval) is { } interval) _heartbeat.Hasten(_now + interval);
    }

    /// <summary>When the disk was given what it has done nothing about since, be it to write or to read.</summary>
    private TimeSpan? BusySince => HungSince is { } written && !(ReadingSince < written) ? written : ReadingSince;

    /// <summary>From when a write counts towards a disk that hangs. That is later for a disk that has been slow, so it may be in the future.</summary>
    private TimeSpan? HungSince => DiskBusySince + _pace.Grace;

    /// <summary>
    /// The thread that reads snapshots also saves them, and runs the state machine's code for that. Such a wait counts only much later, so it may begin in
    /// the future.
    /// </summary>
    private TimeSpan? ReadingSince => _sender.ReadingSince + (Resources.IsSaving ? _options.ElectionTimeoutMax * TimeoutsBehindSave : TimeSpan.Zero);

    /// <summary>
    /// A leader whose disk hangs can commit by the others, but neither vote nor read what it has stored. It hands leadership over; if no node takes it in time,
    /// it steps down. It cannot be elected again before its disk has written something.
    /// </summary>
    private bool GivesUpOnDisk(TimeSpan hangs)
    {
        if (hangs < _options.ElectionTimeoutMax) return false;
        LeaderTrouble trouble = BusySince == HungSince ? LeaderTrouble.LogHangs : LeaderTrouble.SnapshotHangs;
        if (hangs < _options.ElectionTimeoutMax * 2)
        {
            if (!_transfer.IsUnderWay) TryHandOver(trouble);
            return false;
        }

        StepDown(trouble, "this node's disk is not responding");
        return true;
    }

    /// <summary>
    /// A leader whose disk is full refuses writes. Another node takes over if the others have room, as their commits or their notices show. If
    /// not, writes would be refused there as well, and leadership stays. Between two attempts there is time for a change of the members, which a transfer
    /// holds up.
    /// </summary>
    private void HandOverIfOthersHaveRoom()
    {
        bool haveOthersRoom = CommitIndex > DurableIndex || Resources.HaveOthersRoom;
        if (!IsStorageFull || !haveOthersRoom || _now < _nextHandOverForRoomAt) return;
        if (_tickets.PendingSince is { } since && _now - since < _options.ElectionTimeoutMax) return;
        if (TryHandOver(LeaderTrouble.DiskFull)) _nextHandOverForRoomAt = _now + (_options.ElectionTimeoutMax * 10);
    }

    private void ResetElectionTimer() => _election.ResetTimer(_now, DrawElectionTimeout());

    private TimeSpan DrawElectionTimeout() => IsFounder ? _options.HeartbeatInterval : _random.Between(_options.ElectionTimeoutMin, _options.ElectionTimeoutMax);

    /// <summary>
    /// The first voter of a new cluster. There is no leader to wait for, and all voters must take part (<see cref="Membership.IsInitial"/>), so one of them
    /// asks at short intervals until all are there. Only where this start has made the directory: an older image may belong to a cluster that has a leader by
    /// now, which must have time to say so (tests/scenarios/older-image-of-a-lone-voter.scenario).
    /// </summary>
    private bool IsFounder =>
        Term == 0 && Incarnation.Starts == 1 && Membership.IsInitial && Membership.Voters is [var first, ..] && first == Id && !MayHaveSuccessors;

    /// <summary>
    /// This new directory was told that it is the only voter, and that there are learners. These may be voters by now, of a cluster that goes on without this
    /// node. Their leader must have time to say so, for this node could elect itself at once.
    /// </summary>
    private bool MayHaveSuccessors => IsAlone && Membership.Members.Length > 1;
}
