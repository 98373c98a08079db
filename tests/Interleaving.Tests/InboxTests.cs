using DEngine.Core.EventLoop;
using DEngine.Protocol.Primitives;
using DEngine.Runtime.EventLoop;
using Xunit.Abstractions;

namespace DEngine.Interleaving.Tests;

public sealed class InboxTests(ITestOutputHelper output)
{
    private static readonly TimeSpan Wait = TimeSpan.FromSeconds(1);

    /// <summary>The loop's wait never times out here, so an arrival that does not wake it shows up as a deadlock.</summary>
    [Fact]
    public void An_arrival_wakes_the_loop_and_every_item_is_taken_once_and_in_order() => Interleavings.TryAll(output, "two producers and the loop", () =>
    {
        var inbox = new Inbox<ExploredThreads>(100, 100);
        var taken = new List<long>();
        void Post(params long[] tickets) => Assert.All(tickets, ticket => Assert.True(inbox.Post(InboxItem.Persisted(ticket))));

        void Loop()
        {
            var items = new InboxItem[3];
            while (taken.Count < 3) taken.AddRange(items[..inbox.Take(items, Wait)].Select(item => (long)item.Id));
        }

        return new Trial([() => Post(10, 11), () => Post(20), Loop], () =>
        {
            Assert.Equal([10, 11], taken.Where(ticket => ticket < 20));
            Assert.Equal([20], taken.Where(ticket => ticket >= 20));
        });
    });

    [Fact]
    public void A_peer_that_waits_for_capacity_gets_it() => Interleavings.TryAll(output, "a peer, room for one frame", () =>
    {
        var inbox = new Inbox<ExploredThreads>(100, 10);
        int taken = 0;
        void Peer()
        {
            for (int sent = 0; sent < 2;)
            {
                if (inbox.TryPost(InboxItem.PeerFrames(new NodeId(1), default, new byte[10], 10)) == PostResult.Accepted) sent++;
                else ExploredThreads.Await(new ValueTask(inbox.WaitForCapacityAsync()));
            }
        }

        void Loop()
        {
            var items = new InboxItem[1];
            while (taken < 2) taken += inbox.Take(items, Wait);
        }

        return new Trial([Peer, Loop], () => Assert.Equal(2, taken));
    });

    /// <summary>
    /// An accepted item gets a response from the node, or on behalf of a stopped node. The sender of a rejected item responds itself.
    /// </summary>
    [Fact]
    public void Every_item_accepted_before_the_inbox_closes_is_taken() => Interleavings.TryAll(output, "two producers and an end", () =>
    {
        var inbox = new Inbox<ExploredThreads>(100, 100);
        int accepted = 0;
        int taken = 0;
        void Post()
        {
            if (inbox.TryPost(InboxItem.Persisted(1)) == PostResult.Accepted) accepted++;
        }

        void Loop()
        {
            var items = new InboxItem[2];
            taken += inbox.Take(items, TimeSpan.Zero);
            inbox.Close();
            for (int count = inbox.Take(items, Wait); count > 0; count = inbox.Take(items, Wait)) taken += count;
        }

        return new Trial([Post, Post, Loop], () => Assert.Equal(accepted, taken));
    });
}
