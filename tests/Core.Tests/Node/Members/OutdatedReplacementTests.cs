using DEngine.Core.Members;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.AdminRequests;

/// <summary>A member comes back on an empty directory, and with a release that is too old for the cluster.</summary>
public sealed class OutdatedReplacementTests
{
    /// <summary>A node also stops requesting votes once any member has notified it that its directory is not the member's.</summary>
    [Fact]
    public void Replace_reports_the_outdated_release_of_a_node_that_requests_no_votes()
    {
        var cluster = new AddressedCluster(voters: 3);
        var n3 = new NodeId(3);
        AddressedCluster.Host old = cluster.Wipe(3, AddressedCluster.Options with { KnownLevel = FeatureLevel.Sixth, Bootstrap = false });
        cluster[1].Node.OnGreeting(n3, old.Raft.Stamp, cluster.Now);
        cluster.Run(seconds: 1);

        ReplacementStep step = cluster[1].Node.Advance(Replacement.Of(n3, cluster[1].Raft), cluster.Now);

        Assert.Equal((ReplacementReason.Outdated, FeatureLevel.Newest), (step.Reason, step.Level));
    }
}
