using DEngine.Core.Raft;

namespace DEngine.Core.Tests.Raft;

/// <summary>
/// A node is started with shorter election timeouts than before. A leader may still count on the longer protection that the node had promised (R3).
/// </summary>
public sealed class ShorterTimeoutTests
{
    private static readonly TimeSpan Before = TimeSpan.FromSeconds(10);
    private readonly Cluster _cluster = new(3, isForming: true);

    [Fact]
    public void A_restarted_node_does_not_vote_before_its_earlier_longer_timeout_is_over()
    {
        Start();
        _cluster.Campaign(3);
        _cluster.Run();
        Assert.False(_cluster[3].Raft.IsLeader);
        _cluster.Pass(Before);
        _cluster.Campaign(3);
        _cluster.Run();
        Assert.True(_cluster[3].Raft.IsLeader);
    }

    [Fact]
    public void A_restarted_node_does_not_campaign_before_its_earlier_longer_timeout_is_over()
    {
        Start();
        _cluster.Campaign(2);
        Assert.Equal(Role.Follower, _cluster[2].Raft.Role);
        _cluster.Pass(Before);
        _cluster.Campaign(2);
        _cluster.Run();
        Assert.True(_cluster[2].Raft.IsLeader);
    }

    private void Start()
    {
        _cluster.Elect(1);
        _cluster.RunHeartbeat(1);
        _cluster.Run();
        _cluster[2].ProtectedMs = (uint)Before.TotalMilliseconds;
        _cluster[2].Restart();
        _cluster.Cut(1);
    }
}
