using DEngine.Core.Log;
using DEngine.Core.Raft;
using DEngine.Core.Recovery;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Nodes.Scripted.Positions;
using static DEngine.Core.Tests.Nodes.Scripted.ScriptedNode;

namespace DEngine.Core.Tests.Nodes.Scripted;

/// <summary>
/// Corruption can leave gaps in a log, with ranges of entries that are still readable (pieces) after them. These tests cover which gaps a node
/// asks its peers to repair, how it handles their responses, and how it responds to such a request itself (Y5).
/// </summary>
public sealed class NodeGapTests
{
    private static readonly TimeSpan Interval = DefaultOptions.Raft.ElectionTimeoutMin;

    [Fact]
    public void All_peers_are_asked_at_startup_and_after_every_election_timeout()
    {
        ScriptedNode node = Corrupted("1:5 1:6");
        Assert.Equal((true, 6L), (node.Node.IsFilling, node.Node.ReadableIndex));
        node.Pump();
        var request = new FillRequest(Position("1:5"), 3);
        Assert.Equal([(2, request), (3, request)], node.Take<FillRequest>());
        Assert.Equal(node.Now + Interval, node.Node.NextDeadline);
        node.Wait(Interval - Instant);
        Assert.Empty(node.Take<FillRequest>());
        node.Wait(Instant);
        Assert.Equal([(2, request), (3, request)], node.Take<FillRequest>());
    }

    [Theory]
    [InlineData("3:5, 2:8", true, "2:8 3:5")]
    [InlineData("3:5, 2:8", false, "3:5 2:8")]
    [InlineData("1:2, 1:7", true, "1:7")]
    [InlineData("", false, "")]
    public void The_gap_before_the_piece_that_ends_the_log_is_requested_first_and_then_the_gaps_before_other_pieces(
        string pieces, bool mayBeFilled, string anchors) =>
        Assert.Equal(anchors, NextAnchors(Corrupted(pieces, mayBeFilled)));

    [Fact]
    public void A_node_that_lacks_nothing_asks_for_nothing()
    {
        var node = new ScriptedNode(change: start => start with { Pieces = Pieces("1:5") });
        Assert.Equal((false, 0L, ""), (node.Node.IsFilling, node.Node.ReadableIndex, NextAnchors(node)));
    }

    [Theory]
    [InlineData("1:5", "1:4")]
    [InlineData("1:5, 1:9", "1:9 1:4")]
    public void A_peer_that_knows_a_part_of_a_gap_is_immediately_asked_for_the_rest(string pieces, string askedLater)
    {
        ScriptedNode node = Corrupted(pieces);
        Respond(node, "1:19 1:20");
        Assert.Empty(node.Take<FillRequest>());
        Respond(node, "1:3 1:4 1:5");
        Assert.Equal([(3, new FillRequest(Position("1:4"), 3))], node.Take<FillRequest>());
        Assert.Equal(askedLater, NextAnchors(node));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_gap_that_is_closed_ends_the_recovery_only_if_nothing_else_may_be_missing(bool mayBeFilled)
    {
        ScriptedNode node = Corrupted("1:5 1:6", mayBeFilled);
        Respond(node, "1:2 1:3 1:4 1:5");
        Assert.Equal((false, Position("1:6"), !mayBeFilled), (node.Node.IsFilling, node.Raft.Log.Last, node.Raft.IsRecovering));
        Assert.Equal(("", mayBeFilled ? 0 : 6L), (NextAnchors(node), node.Node.ReadableIndex));
    }

    [Theory]
    [InlineData("3:4", "")]
    [InlineData("3:4, 3:9", "3:9")]
    public void A_gap_that_does_not_lead_to_the_snapshot_is_given_up(string pieces, string askedLater)
    {
        var node = new ScriptedNode(change: start => StartingAfter(start, Position("2:2")) with
        {
            HardState = new HardState(3, NodeId.None),
            Recovery = RecoveryReason.Damaged,
            Pieces = Pieces(pieces),
        });
        Respond(node, "1:2 3:3 3:4");
        Assert.Equal(askedLater, NextAnchors(node));
        Assert.Equal(Position("2:2"), AcceptLoss(node));
    }

    [Theory]
    [InlineData(EntryKind.Membership)]
    [InlineData(EntryKind.Omitted)]
    public void A_response_with_an_unreadable_membership_or_without_data_fills_nothing(EntryKind kind)
    {
        ScriptedNode node = Corrupted("1:4");
        Entry[] entries = [new Entry(Position("1:3"), kind, kind == EntryKind.Membership ? new byte[3] : default)];
        node.Receive(3, new FillAnswer(Position("1:4"), Position("1:2"), 1), new(entries));
        Assert.Equal((true, 2L), (node.Node.IsFilling, node.Raft.Log.LastIndex));
    }

    [Fact]
    public void An_earlier_gap_that_is_closed_enters_the_log_only_with_an_accepted_loss()
    {
        ScriptedNode node = Corrupted("1:5, 1:9");
        Respond(node, "1:2 1:3 1:4 1:5");
        Assert.Equal("1:9", NextAnchors(node));
        Assert.Equal(LossOutcome.WouldGiveUpMore, node.Node.AcceptLoss(node.Now).Outcome);
        Assert.Equal(2, node.Raft.Log.LastIndex);
        Assert.Equal(Position("1:5"), AcceptLoss(node));
    }

    [Theory]
    [InlineData("1:2 1:3 1:4", "1:2 1:3 1:4 1:5 1:6 1:7")]
    [InlineData("1:2 1:3 1:4 1:5 1:6 1:7", "1:2 1:3 1:4")]
    public void An_accepted_loss_keeps_the_furthest_of_the_earlier_gaps_that_are_closed(string first, string second)
    {
        ScriptedNode node = Corrupted("1:4, 1:7, 1:11");
        Respond(node, first);
        Respond(node, second);
        Assert.Equal(Position("1:7"), AcceptLoss(node));
    }

    [Fact]
    public void Entries_repaired_under_a_leader_that_sent_no_entries_are_kept_for_an_accepted_loss()
    {
        ScriptedNode node = Corrupted("1:4", mayBeFilled: false);
        node.Follow(2, term: 4);
        Respond(node, "1:2 1:3 1:4");
        node.Receive(3, new StaleTerm(5));
        node.PumpAndPersist();
        Assert.Equal(2, node.Raft.Log.LastIndex);
        Assert.Equal(Position("1:4"), AcceptLoss(node));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Repaired_entries_are_forgotten_when_a_leader_sends_an_entry(bool hasPassEnded)
    {
        ScriptedNode node = Corrupted("1:5, 1:9");
        Respond(node, "1:2 1:3 1:4 1:5");
        node.Follow(2, term: 4);
        node.Append(Entries("1:3"));
        node.Receive(3, new StaleTerm(5));
        if (hasPassEnded) node.PumpAndPersist();
        Assert.Equal(Position("1:3"), AcceptLoss(node));
    }

    [Fact]
    public void A_response_in_the_pass_in_which_a_leader_sends_an_entry_fills_nothing()
    {
        ScriptedNode node = Corrupted("1:5");
        node.Follow(2, term: 4);
        Assert.True(node.Node.IsFilling);
        node.Append(Entries("1:3"));
        Respond(node, "1:2 1:3 1:4 1:5");
        Assert.Equal((3L, true), (node.Raft.Log.LastIndex, node.Raft.IsRecovering));
    }

    [Fact]
    public void A_leaders_snapshot_ends_the_repair()
    {
        ScriptedNode node = Corrupted("1:5, 1:9");
        node.Follow(2, term: 4);
        node.Take<FillRequest>();
        node.Install(Position("4:3"));
        Assert.Equal(("", false), (NextAnchors(node), node.Node.IsFilling));
    }

    [Fact]
    public void The_end_of_the_recovery_ends_the_repair()
    {
        ScriptedNode node = Corrupted("1:5");
        node.Follow(2, term: 4);
        RecoveryNotice request = Assert.Single(node.Take<RecoveryNotice>()).Message;
        node.Receive(2, request with { Step = RecoveryStep.Target, Reason = RecoveryReason.None });
        node.Apply(0);
        Assert.Equal((false, false, 0L), (node.Raft.IsRecovering, node.Node.IsFilling, node.Node.ReadableIndex));
    }

    [Theory]
    [InlineData("1:2", 1_000, "1:1")]
    [InlineData("1:7", 1_000, "1:5 1:6")]
    [InlineData("1:7", 1, "1:6")]
    [InlineData("2:7", 1_000, null)]
    public void A_peer_is_sent_the_entries_before_its_anchor_from_the_log_or_from_after_a_gap(string anchor, int bytesMax, string? expected)
    {
        ScriptedNode node = Corrupted("1:5 1:6 1:7", options: new RaftOptions { AppendBytesMax = bytesMax });
        node.Receive(3, new FillRequest(Position(anchor), 1));
        Assert.Equal(expected is null ? [] : [(3, expected)], node.TakeWithAttachments<FillAnswer>().Select(letter => (letter.To, Text(letter.Entries))));
    }

    [Fact]
    public void A_witness_fills_no_gap_with_entries_that_lack_their_data()
    {
        ScriptedNode witness = Following(change: MayBeWitness);
        witness.Apply(2, kind: EntryKind.Omitted);
        witness.Receive(3, new FillRequest(Position("1:2"), 1));
        Assert.Empty(witness.Take<FillAnswer>());
    }

    /// <summary>Creates a node whose log is 1:1 1:2, with these readable pieces after it.</summary>
    private static ScriptedNode Corrupted(string pieces, bool mayBeFilled = true, RaftOptions? options = null) =>
        new(DefaultOptions with { Raft = options ?? DefaultOptions.Raft }, change: start =>
        {
            foreach (Entry entry in Entries("1:1 1:2")) start.Log.Append(entry);
            var reached = new HardState(3, NodeId.None);
            return start with { HardState = reached, Recovery = RecoveryReason.Damaged, Pieces = Pieces(pieces), MayBeFilled = mayBeFilled };
        });

    /// <summary>Has node 3 respond with the entries between the first and the last of these.</summary>
    private static void Respond(ScriptedNode node, string run)
    {
        Entry[] entries = Entries(run);
        node.Receive(3, new FillAnswer(entries[^1].Position, entries[0].Position, entries.Length - 2), new(entries.AsSpan(1..^1)));
    }

    /// <summary>Returns the anchors of the next round of repair requests to node 2. An anchor is the first known entry after a gap.</summary>
    private static string NextAnchors(ScriptedNode node)
    {
        node.Now += Interval;
        node.Pump();
        return string.Join(' ', node.Take<FillRequest>().Where(sent => sent.To == 2).Select(sent => sent.Message.Anchor));
    }

    /// <returns>The last position of the log afterwards.</returns>
    private static LogPosition AcceptLoss(ScriptedNode node)
    {
        Assert.Equal(LossOutcome.Accepted, node.Node.AcceptLoss(node.Now, new NodeId(2), new NodeId(3)).Outcome);
        return node.Raft.Log.Last;
    }
}
