using System.Security.Cryptography.X509Certificates;
using DEngine.Tls;

namespace DEngine.Engine;

/// <summary>
/// Why other nodes refuse a node's certificate, kind by kind. Each is null, or a sentence without a subject. A node can run with them: alone it needs no
/// member's certificate, and new files mend them without a restart.
/// </summary>
/// <param name="Trust">The node's own authorities do not admit it.</param>
/// <param name="Time">It, or an authority above it, is out of date.</param>
/// <param name="Usage">It is not a member's.</param>
/// <param name="Host">It does not name the node.</param>
internal sealed record NodeCertificateFaults(string? Trust, string? Time, string? Usage, string? Host)
{
    public IEnumerable<string> All => new[] { Trust, Time, Usage, Host }.OfType<string>();

    /// <param name="set">With a certificate and authorities.</param>
    /// <param name="hosts">Where the node is known to be.</param>
    public static NodeCertificateFaults Of(CertificateSet set, IReadOnlyCollection<string> hosts)
    {
        X509Certificate2 own = set.Own!.TargetCertificate;
        CertificatePath path = PathOf(set);
        string? trust = !path.IsAnchored && set.AuthorityFile is { } file ? $"{path.TrustProblem} in {file}" : path.TrustProblem;
        return new(trust, path.TimeProblem, CertificateChecks.CheckMark(own) ?? path.UsageProblem, CertificateChecks.CheckHosts(own, hosts));
    }

    /// <summary>The hosts of those texts that are addresses.</summary>
    public static string[] HostsIn(IEnumerable<string?> addresses) =>
        [.. addresses.Select(text => NodeAddress.TryParse(text, out NodeAddress address) ? address.Host : null).OfType<string>().Distinct()];

    public static CertificatePath PathOf(CertificateSet set) =>
        TrustAnchors.FindPath(set.Own!.TargetCertificate, set.Intermediates, set.Authorities!, CertificateChecks.ServerUsage, CertificateChecks.ClientUsage);

    /// <summary>
    /// The first fault of a kind that the certificate in use lacks; null: this one may replace it. So a node that runs with a fault can still renew. One that
    /// is out of date serves no one, and gives way to any that is not.
    /// </summary>
    public string? FindAddedTo(NodeCertificateFaults present) => present.Time is not null && Time is null
        ? null
        : new[] { (Trust, present.Trust), (Time, present.Time), (Usage, present.Usage), (Host, present.Host) }
            .Select(((string? Next, string? Present) kind) => kind.Present is null ? kind.Next : null).FirstOrDefault(fault => fault is not null);
}
