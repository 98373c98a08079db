using DEngine.Server.CommandLine.Kubernetes;
using DEngine.Tls;

namespace DEngine.Server.Tests.Kubernetes.Chart;

public sealed class NodeCertificateRenewalTests
{
    [Theory]
    [InlineData(364, "dengine ::1", false)]
    [InlineData(0, "0:0:0:0:0:0:0:1 DEngine", false)]
    [InlineData(366, "dengine ::1", true)]
    [InlineData(0, "dengine ::1 192.0.2.1", true)]
    [InlineData(0, "dengine", true)]
    public void The_node_certificate_is_renewed_after_a_year_or_when_its_hosts_change(int ageInDays, string hosts, bool isDue)
    {
        DateTimeOffset from = DateTimeOffset.UtcNow, until = from.AddDays(824);
        using CertificateAuthority authority = new(from, until);
        IssuedCertificate node = authority.Issue("dengine node", ["dengine", "::1"], from, until);

        Assert.Equal(isDue, NodeCertificateRenewal.IsDue(node.Certificate, hosts.Split(' '), from.AddDays(ageInDays)));
    }

    [Fact]
    public void An_unreadable_node_certificate_is_renewed() => Assert.True(NodeCertificateRenewal.IsDue("", ["dengine"], DateTimeOffset.UtcNow));
}
