using System.Security.Cryptography.X509Certificates;
using DEngine.Tls;

namespace DEngine.Engine;

/// <summary>
/// The reasons why other nodes would reject a node's certificate, by kind. Each is null, or a sentence without a subject. A node can run despite them: a single
/// node needs no member certificate, and new files fix them without a restart.
/// </summary>
/// <param name="Trust">The node's own trusted authorities do not accept the certificate.</param>
/// <param name="Time">The certificate, or an authority in its chain, is outside its validity period.</param>
/// <param name="Usage">The certificate is not valid for a cluster member.</param>
/// <param name="Host">The certificate does not name the node's host.</param>
internal sealed record NodeCertificateFaults(string? Trust, string? Time, string? Usage, string? Host)
{
    public IEnumerable<string> All => new[] { Trust, Time, Usage, Host }.OfType<string>();

    /// <param name="set">A set that has both a certificate and authorities.</param>
    /// <param name="hosts">The hosts under which the node is known.</param>
    public static NodeCertificateFaults Of(CertificateSet set, IReadOnlyCollection<string> hosts)
    {
        X509Certificate2 own = set.Own!.TargetCertificate;
        CertificatePath path = PathOf(set);
        string? trust = !path.IsAnchored && set.AuthorityFile is { } file ? $"{path.TrustProblem} in {file}" : path.TrustProblem;
        return new(trust, path.TimeProblem, CertificateChecks.CheckMemberUsages(own) ?? path.UsageProblem, set.CheckHosts(own, hosts));
    }

    /// <summary>Returns the distinct hosts of the given addresses, skipping strings that are not valid addresses.</summary>
    public static string[] HostsIn(IEnumerable<string?> addresses) =>
        [.. addresses.Select(text => NodeAddress.TryParse(text, out NodeAddress address) ? address.Host : null).OfType<string>().Distinct()];

    public static CertificatePath PathOf(CertificateSet set) =>
        TrustAnchors.FindPath(set.Own!.TargetCertificate, set.Intermediates, set.Authorities!, CertificateChecks.ServerUsage, CertificateChecks.ClientUsage);

    /// <summary>
    /// Returns the first fault of a kind that the certificate in use does not have, or null if this certificate may replace it. A node that runs with a fault
    /// can therefore still renew its certificate. A certificate outside its validity period is useless, so any certificate that is within its own may replace
    /// it.
    /// </summary>
    public string? FindNewFaultComparedWith(NodeCertificateFaults present) => present.Time is not null && Time is null
        ? null
        : new[] { (Trust, present.Trust), (Time, present.Time), (Usage, present.Usage), (Host, present.Host) }
            .Select(((string? Next, string? Present) kind) => kind.Present is null ? kind.Next : null).FirstOrDefault(fault => fault is not null);
}
