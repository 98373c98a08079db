using DEngine.Core.Identity;
using DEngine.Core.Members;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Members;

public sealed class OtherClusterTests
{
    private static readonly HistoryId Own = new(0, 1, 1), Other = new(0, 2, 2), Third = new(0, 3, 3);

    [Theory]
    [InlineData(2, new uint[] { 2 }, false)]
    [InlineData(3, new uint[] { 2 }, false)]
    [InlineData(3, new uint[] { 2, 3 }, true)]
    [InlineData(4, new uint[] { 2, 3 }, false)]
    [InlineData(5, new uint[] { 2, 3 }, false)]
    [InlineData(5, new uint[] { 2, 3, 5 }, true)]
    [InlineData(3, new uint[] { 2, 4 }, false)]
    public void Another_cluster_needs_a_majority_of_the_listed_nodes(uint listed, uint[] others, bool isMajority)
    {
        OtherCluster cluster = Listing(listed);
        foreach (uint node in others) cluster.OnHistoryReceived(new NodeId(node), Other, Own);
        Assert.Equal(isMajority, cluster.IsMajority);
    }

    [Fact]
    public void One_node_is_not_a_majority_however_often_and_whatever_it_reports()
    {
        OtherCluster cluster = Listing(3);
        foreach (HistoryId reported in (HistoryId[])[Other, Third, Other, Other]) Assert.False(cluster.OnHistoryReceived(new NodeId(2), reported, Own));
        Assert.False(cluster.IsMajority);
    }

    [Fact]
    public void Two_nodes_of_different_lineages_are_not_a_cluster()
    {
        OtherCluster cluster = Listing(3);
        cluster.OnHistoryReceived(new NodeId(2), Other, Own);
        Assert.False(cluster.OnHistoryReceived(new NodeId(3), Third, Own));
        Assert.True(cluster.OnHistoryReceived(new NodeId(3), Other with { Branch = 9 }, Own));
    }

    public static TheoryData<HistoryId> Harmless => [HistoryId.None, Own, Own with { Branch = 9 }, new HistoryId(7, 0, 0)];

    [Theory]
    [MemberData(nameof(Harmless))]
    public void A_node_that_is_empty_restored_or_of_this_lineage_no_longer_counts(HistoryId reported)
    {
        OtherCluster cluster = Listing(3);
        Assert.False(cluster.OnHistoryReceived(new NodeId(2), reported, Own));
        Assert.False(cluster.OnHistoryReceived(new NodeId(2), Other, Own));
        Assert.True(cluster.OnHistoryReceived(new NodeId(3), Other, Own));
        Assert.False(cluster.OnHistoryReceived(new NodeId(3), Other, Own));
        Assert.True(cluster.OnHistoryReceived(new NodeId(2), reported, Own));
        Assert.False(cluster.IsMajority);
    }

    private static OtherCluster Listing(uint nodes) => new(new Membership([.. Enumerable.Range(1, (int)nodes).Select(id => new NodeId((uint)id))]));
}
