using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Messages;
using Xunit.Abstractions;

namespace DEngine.Interleaving.Tests;

public sealed class PublishedReadTests(ITestOutputHelper output)
{
    /// <summary>
    /// In the pass in which the leader learns that a write is committed, its frames notify the followers, which may then serve the write. From then
    /// on, no thread at the leader gets the earlier state through a lease read (R7).
    /// </summary>
    [Fact]
    public void A_lease_read_is_never_older_than_the_commit_index_that_the_leader_has_already_sent() =>
        Interleavings.TryAll(output, "a pass of the leader and a reader", () =>
    {
        var cluster = new SmallCluster();
        ClusterNode leader = cluster.Leader;
        leader.Put("old");
        cluster.Settle();
        leader.Put("new");
        cluster.Acknowledge();
        long reported = 0;
        leader.OnSent = () => reported = leader.Node.Raft.CommitIndex;
        bool isServed = false;
        long promised = 0;
        long shown = 0;
        void Reader()
        {
            ThreadSet.Step("learn");
            promised = reported;
            isServed = leader.Node.Gate.TryGet(leader, ReadConsistency.Lease, leader.Now, "x"u8, out KeyValueRecord? record);
            shown = record?.ModifyRevision ?? 0;
        }

        return new Trial([leader.Pass, Reader], () =>
        {
            Assert.True(reported > 0 && leader.Node.AppliedIndex == reported, "the pass tells of the write and applies it");
            Assert.True(!isServed || shown >= promised, $"entry {promised} had been told, and the state of entry {shown} was served");
        });
    });

    /// <summary>A published state that a thread holds never changes, whatever the loop applies meanwhile, and a later read is never older.</summary>
    [Fact]
    public void A_published_state_does_not_change_under_its_reader() => Interleavings.TryAll(output, "a loop that applies and a reader", () =>
    {
        var store = new KeyValueStore();
        void Loop()
        {
            for (int index = 1; index <= 3; index++)
            {
                ThreadSet.Step("apply");
                ClusterNode.Apply(store, (2 * index) - 1, "x", $"{index}");
                ClusterNode.Apply(store, 2 * index, "y", $"{index}");
                ThreadSet.Step("publish");
                store.Publish(2 * index);
            }
        }

        void Reader()
        {
            long last = 0;
            for (int i = 0; i < 2; i++)
            {
                ThreadSet.Step("look");
                KeyValueView view = store.View();
                string x = ClusterNode.Value(view, "x");
                ThreadSet.Step("look again");
                Assert.Equal((x, x), (ClusterNode.Value(view, "x"), ClusterNode.Value(view, "y")));
                Assert.True(view.AppliedIndex >= last, "a later look is not older");
                last = view.AppliedIndex;
            }
        }

        return new Trial([Loop, Reader], () => { });
    });
}
