using DEngine.Protocol.Client;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Client;

/// <summary>Tests a client that can reach only the endpoint it was given, and none of the members that its node lists.</summary>
public sealed class TunnelTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void After_a_lost_connection_the_given_endpoint_is_dialled_within_a_second(bool membersReject)
    {
        var nodes = new ScriptedNodes();
        var router = new ClientRouter(1, new ClientRouterOptions(), nodes, new DeterministicRandom(7));
        TimeSpan now = TimeSpan.Zero;
        router.Tick(now);
        new EndpointList<int>([0], (one, other) => one == other).Learn([1, 2, 3, 4, 5, 6, 7], router);

        router.OnConnected(nodes.Dialled[^1].Connection, new NodeId(1), now);
        router.OnClosed(nodes.Dialled[^1].Connection, now);
        nodes.Dialled.Clear();
        while (nodes.Dialled is not [.., { Endpoint: 0 }] && now < TimeSpan.FromSeconds(30))
        {
            if (membersReject && nodes.Dialled is [.., var last]) router.OnClosed(last.Connection, now);
            router.Tick(now += TimeSpan.FromMilliseconds(10));
        }

        Assert.InRange(now, TimeSpan.Zero, TimeSpan.FromSeconds(1));
    }
}
