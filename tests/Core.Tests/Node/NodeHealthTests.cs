using DEngine.Core.Identity;
using DEngine.Core.Nodes;

namespace DEngine.Core.Tests.Nodes;

public sealed class NodeHealthTests
{
    [Theory]
    [InlineData(DirectoryStatus.Replaced)]
    [InlineData(DirectoryStatus.Removed)]
    internal void A_node_that_is_being_added_with_a_full_disk_is_advised_to_free_space(DirectoryStatus standing)
    {
        NodeHealth health = new()
        {
            Standing = standing,
            IsDiskFull = true,
            IsCatchingUp = true,
            KnowsLeader = true,
            HasDigestMismatch = false,
            IsRecovering = false,
            IsMajorityLost = false,
            LacksSpaceForState = false,
        };

        Assert.Equal(Advice.FreeDiskSpace, health.Advice);
        Assert.NotEqual(Advice.FreeDiskSpace, (health with { IsCatchingUp = false }).Advice);
    }
}
