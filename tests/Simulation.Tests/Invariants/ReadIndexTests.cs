using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants.Behavior;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Invariants;

/// <summary>
/// Tests the checker of ReadIndex reads. An endorsement is a follower's term and identity, which it attaches to its read index request to
/// confirm the leader for that request. In every test, n1 leads and has committed five entries with n2, and n3 has only the first.
/// </summary>
public sealed class ReadIndexTests
{
    private const string Unconfirmed = "sent after the";

    private readonly Stage _stage = new("drop n1>n3 AppendRequest; propose n1 x4; wait 9ms");

    [Fact]
    public void A_follower_serves_a_read_under_an_index_that_covers_all_that_was_committed()
    {
        void Serve(int node, long index, bool isKept = true)
        {
            var checker = new ReadIndexChecker(_stage.Node(node), () => _stage.World.States.Last, _ => isKept);
            checker.OnRead(token: 1, mayUseLease: false);
            Ask(checker, id: 9);
            checker.BeforeFrame(_stage.From(1, new ReadIndexResponse(9, index)));
            checker.OnResponded(token: 1, isServed: true);
        }

        Serve(node: 2, index: 5);
        AssertViolation("RIDX", "index of its leader: index 4", () => Serve(node: 2, index: 4));
        AssertViolation("RIDX", "from its state: index 1", () => Serve(node: 3, index: 5));
        Serve(node: 3, index: 1, isKept: false);
    }

    [Fact]
    public void A_read_is_confirmed_only_by_a_request_sent_after_it_and_only_by_the_node_that_was_asked()
    {
        ReadIndexChecker checker = _stage.ReadIndexes(2);
        checker.OnRead(token: 1, mayUseLease: false);
        checker.OnRead(token: 2, mayUseLease: false);
        Ask(checker, id: 9);
        checker.OnRead(token: 3, mayUseLease: false);
        checker.BeforeFrame(_stage.From(3, new ReadIndexResponse(9, 5)));
        AssertViolation("RIDX", Unconfirmed, () => checker.OnResponded(token: 1, isServed: true));
        checker.BeforeFrame(_stage.From(1, new ReadIndexResponse(9, 5)));
        checker.OnResponded(token: 2, isServed: true);
        AssertViolation("RIDX", Unconfirmed, () => checker.OnResponded(token: 3, isServed: true));
    }

    [Fact]
    public void A_read_at_the_leader_is_confirmed_only_by_a_heartbeat_round_sent_after_it()
    {
        ReadIndexChecker checker = _stage.ReadIndexes(1);
        checker.OnRead(token: 1, mayUseLease: false);
        checker.OnSent(N2, Frame(new Heartbeat(1, 5, Round: 7)));
        checker.OnRead(token: 2, mayUseLease: false);
        checker.OnRead(token: 3, mayUseLease: true);
        checker.BeforeFrame(_stage.From(2, new HeartbeatResponse(1, 7, _stage[2].Identity)));
        checker.OnResponded(token: 1, isServed: true);
        AssertViolation("RIDX", Unconfirmed, () => checker.OnResponded(token: 2, isServed: true));
        checker.OnResponded(token: 3, isServed: true);
    }

    [Fact]
    public void A_leader_gives_a_follower_a_current_index_after_a_quorum_has_confirmed_it()
    {
        ReadIndexChecker checker = _stage.ReadIndexes(1);
        void Give(long index) => checker.OnSent(N3, Frame(new ReadIndexResponse(9, index)));
        checker.BeforeFrame(_stage.From(3, new ReadIndexRequest(9, ReadConsistency.Linearizable)));
        Give(index: -1);
        AssertViolation("RIDX", Unconfirmed, () => Give(index: 5));
        checker.OnSent(N2, Frame(new Heartbeat(1, 5, Round: 7)));
        checker.BeforeFrame(_stage.From(2, new HeartbeatResponse(1, 7, _stage[2].Identity)));
        Give(index: 5);
        AssertViolation("RIDX", "index 4, although entry 1:5 was committed", () => Give(index: 4));
    }

    [Fact]
    public void An_endorsement_of_the_leaders_term_by_a_known_directory_confirms_its_own_request_and_no_other_read()
    {
        ReadIndexChecker checker = _stage.ReadIndexes(1);
        void Give(ulong id, long term)
        {
            checker.BeforeFrame(_stage.From(3, new ReadIndexRequest(id, ReadConsistency.Linearizable) { Endorsement = new(term, _stage[3].Identity) }));
            checker.OnSent(N3, Frame(new ReadIndexResponse(id, 5)));
        }

        checker.OnRead(token: 1, mayUseLease: false);
        AssertViolation("RIDX", Unconfirmed, () => Give(id: 8, term: 2));
        Give(id: 9, term: 1);
        AssertViolation("RIDX", Unconfirmed, () => checker.OnSent(N3, Frame(new ReadIndexResponse(8, 5))));
        AssertViolation("RIDX", Unconfirmed, () => checker.OnResponded(token: 1, isServed: true));
    }

    [Fact]
    public void A_follower_endorses_a_leader_only_in_its_own_term()
    {
        ReadIndexChecker checker = _stage.ReadIndexes(2);
        void Endorse(long term) =>
            checker.OnSent(N1, Frame(new ReadIndexRequest(9, ReadConsistency.Linearizable) { Endorsement = new(term, _stage[2].Identity) }));
        checker.BeforeFrame(_stage.From(1, new Heartbeat(1, 5, 0)));
        Endorse(term: 1);
        AssertViolation("RIDX", "not its own term and identity", () => Endorse(term: 2));
    }

    [Fact]
    public void A_lease_read_must_cover_the_commits_of_its_own_term_while_later_terms_are_left_to_the_lease_checkers()
    {
        void Serve(long term)
        {
            var checker = new ReadIndexChecker(_stage.Node(1), () => new LogPosition(term, 6), _ => true);
            checker.OnRead(token: 1, mayUseLease: true);
            checker.OnResponded(token: 1, isServed: true);
        }

        AssertViolation("RIDX", "from its state: index 5", () => Serve(term: 1));
        Serve(term: 2);
    }

    private static void Ask(ReadIndexChecker checker, ulong id) => checker.OnSent(N1, Frame(new ReadIndexRequest(id, ReadConsistency.Linearizable)));
}
