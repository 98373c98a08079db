using DEngine.Core.Identity;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Members;

public sealed class DirectoryReportsTests
{
    private static readonly LogPosition Before = new(1, 5), At = new(2, 6);

    private readonly DirectoryReports _reports = new();

    [Fact]
    public void An_exclusion_holds_until_the_log_reaches_its_position_and_lists_the_node_as_a_member()
    {
        Assert.False(_reports.IsExcluded(Before, isMember: false));
        _reports.OnExcluded(new IdentityNotice(2, NodeIdentity.None, Incarnation.None, At));
        Assert.True(_reports.IsExcluded(Before, isMember: true));
        Assert.True(_reports.IsExcluded(At, isMember: false));
        Assert.False(_reports.IsExcluded(At, isMember: true));
    }

    [Fact]
    public void An_append_from_a_leader_withdraws_an_exclusion_once()
    {
        _reports.OnExcluded(new IdentityNotice(2, NodeIdentity.None, Incarnation.None, At));
        Assert.True(_reports.Withdraw());
        Assert.False(_reports.IsExcluded(Before, isMember: true));
        Assert.False(_reports.Withdraw());
    }

    /// <summary>A report from a single node never causes a directory to be lost (M2).</summary>
    [Fact]
    public void A_stale_copy_is_confirmed_by_a_second_node()
    {
        Assert.False(_reports.TryConfirm(new NodeId(2)));
        _reports.OnStaleCopy(new NodeId(2));
        Assert.False(_reports.TryConfirm(new NodeId(2)));
        Assert.True(_reports.TryConfirm(new NodeId(3)));
        Assert.False(_reports.TryConfirm(new NodeId(3)));
    }

    [Fact]
    public void A_standing_is_reported_only_when_it_changes()
    {
        Assert.False(_reports.TryMarkReported(DirectoryStatus.Member));
        Assert.True(_reports.TryMarkReported(DirectoryStatus.Replaced));
        Assert.False(_reports.TryMarkReported(DirectoryStatus.Replaced));
        Assert.True(_reports.TryMarkReported(DirectoryStatus.Member));
    }
}
