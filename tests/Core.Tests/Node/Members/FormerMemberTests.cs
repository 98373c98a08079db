using DEngine.Protocol.Members;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.AdminRequests;

public sealed class FormerMemberTests
{
    [Fact]
    public void No_node_keeps_dialling_a_removed_member_that_its_file_lists_and_that_member_can_join_again()
    {
        var cluster = new AddressedCluster(voters: 3);
        var third = new NodeId(3);
        Assert.Equal(AdminStatus.Done, cluster.SubmitAdminRequest(1, AdminRequest.Change([], [third])).Answer.Status);
        cluster.Run(seconds: 60);

        Assert.Equal((false, false), (cluster[1].IsConnected(third), cluster[2].IsConnected(third)));
        Assert.Equal(AdminStatus.Done, cluster.SubmitAdminRequest(1, AdminRequest.Join(third, null)).Answer.Status);
    }
}
