using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Core.Tests.Nodes;

/// <summary>
/// After a restart, a node must not serve eventual reads from an older state than it served before. It serves the state that its log knows to
/// be committed, or serves nothing until it has caught up with a leader (R8).
/// </summary>
public sealed class RestartedReadsTests
{
    private static readonly NodeId Leader = new(2);

    [Fact]
    public void A_started_node_shows_what_its_log_knows_to_be_committed()
    {
        var world = new LoneNode();
        Node node = world.Start(voters: 3, start => WithLog(start, entries: 9) with { Committed = 7 });
        Assert.Equal(7, node.AppliedIndex);
        Assert.True(node.Gate.Admits(ReadConsistency.Eventual, default));
        node.SubmitRead(1, ReadConsistency.Eventual);
        Assert.Equal([(1UL, ReadStatus.Ready)], world.Reads);
        node.Pump(default);
        Assert.Equal(7, node.AppliedIndex);
    }

    /// <summary>
    /// The log is from an earlier version or an engine that stores no commit index, so an empty state would replace the one shown before.
    /// </summary>
    [Fact]
    public void A_node_that_does_not_know_the_commit_index_shows_nothing_until_a_leader_sends_it()
    {
        var world = new LoneNode();
        Node node = world.Start(voters: 3, start => WithLog(start, entries: 9));
        Expect(ReadStatus.NoLeader);

        // A new leader knows no more than this node.
        var entry = new Entry(new LogPosition(2, 10), EntryKind.Noop, default);
        Append(node, new AppendRequest(2, new LogPosition(1, 9), CommitIndex: 0, 1, 1), entry);
        Expect(ReadStatus.NoLeader);
        Append(node, new AppendRequest(2, new LogPosition(2, 10), CommitIndex: 10, 1, 0));
        Assert.Equal(10, node.AppliedIndex);
        Expect(ReadStatus.Ready);

        void Expect(ReadStatus status)
        {
            world.Reads.Clear();
            Assert.Equal(status == ReadStatus.Ready, node.Gate.Admits(ReadConsistency.Eventual, default));
            node.SubmitRead(1, ReadConsistency.Eventual);
            Assert.Equal([(1UL, status)], world.Reads);
        }
    }

    /// <summary>A pass applies a limited number of entries. The state after the first passes was superseded long before the restart.</summary>
    [Fact]
    public void A_node_that_learns_what_is_committed_shows_nothing_before_it_has_applied_it()
    {
        var world = new LoneNode();
        Node node = world.Start(voters: 3, start => WithLog(start, entries: 9000));
        Append(node, new AppendRequest(2, new LogPosition(1, 9000), CommitIndex: 0, 1, 1), new Entry(new LogPosition(2, 9001), EntryKind.Noop, default));
        Append(node, new AppendRequest(2, new LogPosition(2, 9001), CommitIndex: 9001, 1, 0));
        Assert.InRange(node.AppliedIndex, 1, 8999);
        Assert.False(node.Gate.Admits(ReadConsistency.Eventual, default));
        while (node.AppliedIndex < 9001) node.Pump(default);
        Assert.True(node.Gate.Admits(ReadConsistency.Eventual, default));
    }

    /// <summary>The leader has led all along, so its old entries are of the present term as well.</summary>
    [Fact]
    public void A_node_with_a_corrupt_log_shows_nothing_until_it_has_caught_up_with_the_leader()
    {
        var world = new LoneNode();
        Node node = world.Start(voters: 3, start => WithLog(start, entries: 10) with { Recovery = RecoveryReason.Damaged });
        Entry[] next = [.. Enumerable.Range(11, 20).Select(index => new Entry(new LogPosition(1, index), EntryKind.Noop, default))];
        Append(node, new AppendRequest(1, new LogPosition(1, 10), CommitIndex: 30, 1, 10), next[..10]);
        Assert.Equal(20, node.AppliedIndex);
        Assert.False(node.Gate.Admits(ReadConsistency.Eventual, default));
        Append(node, new AppendRequest(1, new LogPosition(1, 20), CommitIndex: 30, 1, 10), next[10..]);
        Assert.True(node.Gate.Admits(ReadConsistency.Eventual, default));
    }

    /// <summary>
    /// The previous leader's commits may have been given up since. The current leader's commit index counts even in a rejected append.
    /// </summary>
    [Fact]
    public void A_node_waits_for_the_commit_index_of_the_current_terms_leader()
    {
        var world = new LoneNode();
        Node node = world.Start(voters: 3, start => WithLog(start, entries: 10) with { Recovery = RecoveryReason.Damaged });
        Append(node, new AppendRequest(1, new LogPosition(1, 900), CommitIndex: 1000, 1, 0));
        Append(node, new AppendRequest(2, new LogPosition(1, 40), CommitIndex: 12, 1, 0));
        Append(node, new AppendRequest(2, new LogPosition(1, 10), CommitIndex: 12, 1, 1), new Entry(new LogPosition(2, 11), EntryKind.Noop, default));
        Assert.Equal(11, node.AppliedIndex);
        Assert.False(node.Gate.Admits(ReadConsistency.Eventual, default));
        Append(node, new AppendRequest(2, new LogPosition(2, 11), CommitIndex: 12, 1, 1), new Entry(new LogPosition(2, 12), EntryKind.Noop, default));
        Assert.True(node.Gate.Admits(ReadConsistency.Eventual, default));
    }

    [Theory]
    [InlineData(RecoveryReason.None, ReadStatus.Ready)]
    [InlineData(RecoveryReason.Damaged, ReadStatus.NoLeader)]
    internal void A_node_with_an_empty_log_serves_eventual_reads_unless_the_log_is_corrupt(RecoveryReason recovery, ReadStatus expected)
    {
        var world = new LoneNode();
        Node node = world.Start(voters: 3, start => start with { Recovery = recovery });
        node.SubmitRead(1, ReadConsistency.Eventual);
        Assert.Equal([(1UL, expected)], world.Reads);
    }

    [Fact]
    public void A_node_with_a_new_directory_shows_nothing()
    {
        var world = new LoneNode();
        Node node = world.Start(voters: 3, start => OnDirectory(start, 9));
        node.SubmitRead(1, ReadConsistency.Eventual);
        Assert.Equal([(1UL, ReadStatus.NoLeader)], world.Reads);
        Assert.False(node.Gate.Admits(ReadConsistency.Eventual, default));
    }

    /// <summary>Entry 1 names the node's lost directory, entry 2 removes the node, and entry 3 admits its new directory.</summary>
    [Theory]
    [InlineData(3, 1, false)]
    [InlineData(1, 1, false)]
    [InlineData(3, 2, false)]
    [InlineData(3, 3, true)]
    public void A_node_that_restarts_while_it_first_catches_up_shows_nothing_from_before_its_admission(int entries, long committed, bool isShown)
    {
        Member leader = new(Leader, MembershipRole.Voter), self = new(new NodeId(1), MembershipRole.Learner);
        Membership[] configurations =
        [
            new([leader, self with { Identity = new NodeIdentity(8) }]),
            new([leader], level: FeatureLevel.Newest, removed: [self.Id]),
            new([leader, self with { Identity = new NodeIdentity(9) }], level: FeatureLevel.Newest),
        ];
        var log = new RaftLog();
        foreach (Membership members in configurations.Take(entries))
            log.Append(new Entry(new LogPosition(1, log.LastIndex + 1), EntryKind.Membership, MembershipFormat.Write(members)));
        Node node = new LoneNode().Start(
            voters: 2, start => OnDirectory(start, 9) with { HardState = new HardState(1, NodeId.None), Log = log, Committed = committed });
        Assert.Equal(isShown, node.Gate.Admits(ReadConsistency.Eventual, default));
    }

    private static NodeStart OnDirectory(in NodeStart start, ulong identity) => start with
    {
        Membership = new Membership(start.Membership.Members.ToArray(), isInitial: true),
        Directory = new DirectoryStamp(new NodeIdentity(identity), new Incarnation(1, 1), HistoryId.None),
    };

    private static void Append(Node node, AppendRequest request, params Entry[] entries)
    {
        node.Deliver(Leader, default, LoneNode.Frame(buffer => MessageEncoder.Write(buffer, request, new(entries))), default);
        node.Pump(default);
    }

    private static NodeStart WithLog(in NodeStart start, int entries)
    {
        var log = new RaftLog();
        for (int index = 1; index <= entries; index++) log.Append(new Entry(new LogPosition(1, index), EntryKind.Noop, default));
        return start with { HardState = new HardState(1, NodeId.None), Log = log };
    }
}
