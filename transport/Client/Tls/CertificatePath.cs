using System.Security.Cryptography.X509Certificates;

namespace DEngine.Tls;

/// <summary>The chain from a certificate up to a trusted one, and its errors.</summary>
/// <param name="Certificates">
/// The chain, starting with the certificate that is being validated. The last one is the trusted certificate, if one was reached.
/// </param>
/// <param name="Faults">The combined errors of all the certificates.</param>
internal sealed record CertificatePath(IReadOnlyList<X509Certificate2> Certificates, X509ChainStatusFlags Faults)
{
    private const X509ChainStatusFlags Foreign = X509ChainStatusFlags.UntrustedRoot
        | X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.NotSignatureValid;

    public bool IsAnchored => (Faults & Foreign) == 0;

    /// <summary>The problem as a sentence without a subject, like those of <see cref="CertificateChecks"/>, or null if the certificate is valid.</summary>
    public string? Problem =>
        (IsAnchored ? TimeProblem ?? UsageProblem : null) ?? TrustProblem ?? (Faults == X509ChainStatusFlags.NoError ? null : $"is not valid ({Faults})");

    /// <summary>The problem if the certificate does not come from a trusted CA, or comes from one that may not issue it. Otherwise, null.</summary>
    public string? TrustProblem =>
        !IsAnchored ? $"was issued by \"{CertificateChecks.Show(Certificates[0].Issuer)}\", which is not among the trusted certificate authorities"
        : (Faults & ~(X509ChainStatusFlags.NotTimeValid | X509ChainStatusFlags.NotValidForUsage)) != 0 ? $"is not valid ({Faults})"
        : null;

    public string? TimeProblem => Certificates
        .Select((certificate, at) => CertificateChecks.CheckTime(certificate) is not { } when ? null
            : at == 0 ? when
            : $"depends on the CA certificate \"{CertificateChecks.Show(certificate.Subject)}\", which {when}")
        .FirstOrDefault(problem => problem is not null);

    public string? UsageProblem => Faults.HasFlag(X509ChainStatusFlags.NotValidForUsage)
        ? "has the wrong extended key usage: a node certificate needs serverAuth and clientAuth, and a client certificate needs clientAuth"
        : null;

    public static CertificatePath Unanchored(X509Certificate2 certificate) => new([certificate], X509ChainStatusFlags.PartialChain);

    /// <summary>Creates the path for a chain that the operating system has rejected. The path has an error even if the system reports none.</summary>
    public static CertificatePath Rejected(X509Chain chain, X509Certificate2 certificate) =>
        FaultsOf(chain.ChainStatus) is var faults and not X509ChainStatusFlags.NoError
            ? new CertificatePath([certificate, .. chain.ChainElements.Skip(1).Select(element => element.Certificate)], faults)
            : Unanchored(certificate);

    public static X509ChainStatusFlags FaultsOf(IEnumerable<X509ChainStatus> statuses) =>
        statuses.Aggregate(X509ChainStatusFlags.NoError, (all, status) => all | status.Status);
}
