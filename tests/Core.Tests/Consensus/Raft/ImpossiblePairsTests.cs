using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Core.Tests.Raft;

/// <summary>A message that no correct node sends is rejected and reported, and changes nothing. A late message changes nothing either.</summary>
public sealed class ImpossiblePairsTests
{
    /// <summary>Rows give n1's role in term 5, the sender, the message and the reason. A follower follows n2 and has two committed entries.</summary>
    public static IEnumerable<object[]> Impossible => new TheoryData<Role, uint, object, ImpossibleMessage>
    {
        { Role.Leader, 3, new AppendRequest(5, default, 0, 0, 0), ImpossibleMessage.SecondLeader },
        { Role.Leader, 3, new Heartbeat(5, 0, 1), ImpossibleMessage.SecondLeader },
        { Role.Leader, 2, new AppendAccepted(5, new LogPosition(1, 1), 99), ImpossibleMessage.UnstartedRound },
        { Role.Leader, 2, new AppendRejected(5, 1, default, 99), ImpossibleMessage.UnstartedRound },
        { Role.Leader, 2, new HeartbeatResponse(5, 99), ImpossibleMessage.UnstartedRound },
        { Role.Leader, 2, new AppendAccepted(5, new LogPosition(5, 4), 0), ImpossibleMessage.UnmadeEntry },
        { Role.Leader, 2, new AppendRejected(5, 4, default, 0), ImpossibleMessage.UnmadeEntry },
        { Role.Follower, 3, new AppendRequest(5, default, 0, 0, 0), ImpossibleMessage.SecondLeader },
        { Role.Follower, 3, new Heartbeat(5, 0, 1), ImpossibleMessage.SecondLeader },
        { Role.Follower, 3, new TimeoutNow(5), ImpossibleMessage.SecondLeader },
        { Role.Follower, 2, new AppendRequest(5, new LogPosition(4, 2), 0, 0, 0), ImpossibleMessage.ChangedEntry },
        { Role.Follower, 2, new RecoveryNotice(5, RecoveryStep.Contradiction, 0, default, default, true, true), ImpossibleMessage.ChangedEntry },
    };

    public static IEnumerable<object[]> Roles => (TheoryData<Role>)[Role.Follower, Role.PreCandidate, Role.Candidate, Role.Leader];

    [Theory]
    [MemberData(nameof(Impossible))]
    internal void A_message_that_no_correct_node_sends_is_rejected_and_reported_and_changes_nothing(
        Role role, uint from, object message, ImpossibleMessage expected)
    {
        Cluster cluster = InTermFive(role);
        RaftNode node = cluster[1].Raft;
        (HardState, long, long, bool) before = (node.HardState, node.CommitIndex, node.Log.LastIndex, node.IsLeader);
        cluster.Deliver(from, 1, message);
        RejectedMessage rejected = Assert.Single(cluster[1].Rejected);
        Assert.Equal((new NodeId(from), expected), (rejected.From, rejected.Word));
        Assert.Equal(before, (node.HardState, node.CommitIndex, node.Log.LastIndex, node.IsLeader));
        Assert.Equal((true, 0L), (node.Counts, node.ConfirmedRound));
        Assert.DoesNotContain(cluster.Mail, letter => letter.Message is not HeartbeatResponse { Round: 0 });
    }

    [Fact]
    public void An_unreadable_membership_entry_is_rejected_before_it_reaches_the_log()
    {
        Cluster cluster = InTermFive(Role.Follower);
        var entry = new Entry(new LogPosition(5, 3), EntryKind.Membership, new byte[] { 9 });
        cluster.Deliver(2, 1, new AppendRequest(5, new LogPosition(1, 2), 3, 0, 1), entry);
        Assert.Equal(ImpossibleMessage.UnreadableMembers, Assert.Single(cluster[1].Rejected).Word);
        Assert.Equal(2, cluster[1].Raft.Log.LastIndex);
    }

    /// <summary><see cref="MessageDecoder"/> rejects such entries, so a caller that passes them has a bug itself.</summary>
    [Theory]
    [InlineData(0, 0, new long[] { 5 })]
    [InlineData(1, 2, new long[] { 5, 4 })]
    public void Entries_that_no_decoder_lets_through_stop_the_node(long previousTerm, long previousIndex, long[] terms)
    {
        Cluster cluster = InTermFive(Role.Follower);
        var request = new AppendRequest(5, new LogPosition(previousTerm, previousIndex), 0, 0, 2);
        Assert.Throws<InvariantViolationException>(() => cluster.Deliver(2, 1, request, Cluster.Entries(previousIndex + 1, terms)));
    }

    /// <summary>
    /// Paper §5.1: "if a server receives a request with a stale term number, it rejects the request". Late responses are ignored too.
    /// </summary>
    [Theory]
    [MemberData(nameof(Roles))]
    internal void No_message_of_an_older_term_changes_anything_in_any_role(Role role)
    {
        object[] messages =
        [
            new PreVoteRequest(4, new LogPosition(9, 9)), new PreVoteResponse(4, true), new PreVoteResponse(4, false),
            new VoteRequest(4, new LogPosition(9, 9), true),
            new VoteResponse(4, true), new VoteResponse(4, false), new TimeoutNow(4), new StaleTerm(4), new AppendRequest(4, default, 9, 99, 0),
            new AppendAccepted(4, new LogPosition(4, 99), 99), new AppendRejected(4, 9, default, 99), new Heartbeat(4, 99, 99), new HeartbeatResponse(4, 99),
        ];
        foreach (object message in messages)
        {
            Cluster cluster = InTermFive(role);
            RaftNode node = cluster[1].Raft;
            (HardState, NodeId, long, long, TimeSpan) before = (node.HardState, node.Leader, node.CommitIndex, node.Log.LastIndex, node.NextDeadline);
            cluster.Deliver(3, 1, message);
            Assert.Equal(role, node.Role);
            Assert.Equal(before, (node.HardState, node.Leader, node.CommitIndex, node.Log.LastIndex, node.NextDeadline));
        }
    }

    /// <summary>Paper §5.1: a node that learns of a later term becomes a follower in that term.</summary>
    [Theory]
    [MemberData(nameof(Roles))]
    internal void A_later_term_makes_every_role_a_follower(Role role)
    {
        object[] messages =
        [
            new PreVoteResponse(9, false), new VoteRequest(9, default, true), new VoteResponse(9, false), new StaleTerm(9),
            new AppendRequest(9, default, 0, 0, 0),
            new AppendAccepted(9, default, 0), new AppendRejected(9, 0, default, 0), new Heartbeat(9, 0, 0), new HeartbeatResponse(9, 0),
        ];
        foreach (object message in messages)
        {
            Cluster cluster = InTermFive(role);
            cluster.Deliver(3, 1, message);
            Assert.Equal((Role.Follower, 9L), (cluster[1].Raft.Role, cluster[1].Raft.Term));
        }
    }

    [Fact]
    public void A_ticket_that_was_never_handed_out_an_empty_batch_and_a_clock_that_goes_back_stop_the_node()
    {
        var cluster = new Cluster(3);
        RaftNode node = cluster[1].Raft;
        Assert.Throws<InvariantViolationException>(() => node.OnPersisted(1, cluster.Now));
        Assert.Throws<InvariantViolationException>(node.SealPersist);
        Assert.Throws<InvariantViolationException>(() => node.Tick(cluster.Now - TimeSpan.FromTicks(1)));
    }

    [Fact]
    public void A_log_ahead_of_the_durable_term_does_not_start()
    {
        var log = new RaftLog();
        log.Append(Cluster.Entry(3, 1));
        var membership = new Membership(new NodeId(1));
        Assert.Throws<InvariantViolationException>(
            () => new RaftNode(new NodeId(1), membership, new RaftOptions(), new HardState(2, default), log, new DeterministicRandom(1), default));
    }

    private static Cluster InTermFive(Role role)
    {
        var cluster = new Cluster(3, logs: [[1, 1], [1, 1], [1, 1]], term: role == Role.Follower || role == Role.PreCandidate ? 5 : 4);
        if (role == Role.Follower)
        {
            cluster.Deliver(2, 1, new AppendRequest(5, new LogPosition(1, 2), 2, 0, 0));
            Assert.Equal(2, cluster[1].Raft.CommitIndex);
        }
        else
        {
            cluster.Campaign(1);
            if (role >= Role.Candidate) cluster.Deliver(2, 1, new PreVoteResponse(5, true));
            if (role == Role.Leader) cluster.Deliver(2, 1, new VoteResponse(5, true));
        }

        Assert.Equal((role, 5L), (cluster[1].Raft.Role, cluster[1].Raft.Term));
        cluster.Mail.Clear();
        return cluster;
    }
}
