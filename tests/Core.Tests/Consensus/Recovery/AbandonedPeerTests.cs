using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Recovery;

/// <summary>A peer that is marked as abandoned gets no entries, so the mark must not outlast its reason.</summary>
public sealed class AbandonedPeerTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_abandoned_mark_ends_with_a_new_incarnation_of_the_peer_and_with_a_new_term_of_the_leader(bool isElectedAgain)
    {
        var peer = new PeerProgress(new NodeId(2), new RaftOptions());
        peer.Reset(next: 6, TimeSpan.Zero);
        peer.AbandonedAt = TimeSpan.FromSeconds(1);
        if (isElectedAgain) peer.Reset(next: 8, TimeSpan.FromSeconds(2));
        else peer.BeginLife(next: 8);
        Assert.False(peer.IsAbandoned);
    }
}
