using DEngine.Core.Divergence;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Divergence;

public sealed class PeerDigestStatusTests
{
    /// <summary>Each report is an index, negative where the digests differ.</summary>
    [Theory]
    [InlineData(new[] { 5, 3 }, 5, 0)]
    [InlineData(new[] { -5, -3, -4 }, 0, 3)]
    [InlineData(new[] { 5, -5 }, 5, 0)]
    [InlineData(new[] { 5, -6 }, 5, 6)]
    [InlineData(new[] { -5, 4 }, 4, 5)]
    [InlineData(new[] { -5, 5 }, 5, 0)]
    public void A_peer_differs_from_the_lowest_index_at_which_it_has_not_agreed(int[] reports, long agreed, long differsFrom)
    {
        var status = new PeerDigestStatus(new NodeId(2));
        foreach (int report in reports) status.OnReport(Math.Abs(report), 1, isSame: report > 0);
        Assert.Equal((agreed, differsFrom), (status.AgreedIndex, status.DiffersFrom));
    }

    [Fact]
    public void The_latest_report_about_the_highest_index_is_kept()
    {
        var status = new PeerDigestStatus(new NodeId(2));
        status.OnReport(5, 1, isSame: false);
        status.OnReport(5, 2, isSame: true);
        status.OnReport(4, 3, isSame: true);
        Assert.Equal((5L, 2ul), (status.ReportedIndex, status.ReportedDigest));
    }
}
