using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using DEngine.Platform;

namespace DEngine.Tls;

/// <summary>
/// One side's certificate and the CAs that it trusts. The certificate has passed a test handshake. A set is immutable, and is never disposed of, because a
/// connection may still use it after it has been replaced.
/// </summary>
internal sealed class CertificateSet
{
    /// <exception cref="ArgumentException">The certificate has no private key, or the list of CAs is empty.</exception>
    private CertificateSet(X509Certificate2? certificate, IEnumerable<X509Certificate2>? authorities, IEnumerable<X509Certificate2>? intermediates)
    {
        HomeDirectory.Ensure();
        if (certificate is { HasPrivateKey: false }) throw new ArgumentException("The certificate has no private key.", nameof(certificate));
        Authorities = authorities is null ? null : [.. authorities];
        if (Authorities is []) throw new ArgumentException("The list of certificate authorities (CAs) is empty.", nameof(authorities));
        Intermediates = [.. intermediates ?? []];
        if (certificate is null) return;

        // If two CAs have the same name, the first is sent with the certificate, so put the one that signed it before the others.
        IEnumerable<X509Certificate2> above = TrustAnchors.FindPath(certificate, Intermediates, Authorities ?? []).Certificates.Skip(1);
        Own = SslStreamCertificateContext.Create(certificate, [.. Intermediates, .. above, .. Authorities ?? []], offline: true);
    }

    /// <summary>This side's certificate, or null if it presents none.</summary>
    public SslStreamCertificateContext? Own { get; }

    public X509Certificate2Collection Intermediates { get; }

    /// <summary>The trusted CAs, or null to use the operating system's CAs.</summary>
    public X509Certificate2Collection? Authorities { get; }

    /// <summary>The path of the certificate file, for messages, or null if the certificate was provided in code.</summary>
    public string? CertificateFile { get; private init; }

    /// <summary>The path of the CA file, for messages, or null if the CAs did not come from a file.</summary>
    public string? AuthorityFile { get; private init; }

    /// <summary>
    /// Whether the set was derived from the cluster secret. If so, host names are not checked: every holder of the secret can issue a certificate for any host.
    /// </summary>
    public bool IsFromSecret { get; private init; }

    /// <param name="own">This side's certificate.</param>
    /// <param name="authorities">The CA certificates of the trusted secrets, as PEM.</param>
    public static CertificateSet OfSecret(IssuedCertificate own, string authorities)
    {
        X509Certificate2Collection trusted = [];
        trusted.ImportFromPem(authorities);
        using X509Certificate2 certificate = X509Certificate2.CreateFromPem(own.Certificate);
        return new CertificateSet(WithKey(certificate, own.Key), trusted, null) { IsFromSecret = true };
    }

    /// <summary>Creates a set from certificates that the application has loaded.</summary>
    /// <exception cref="ArgumentException">The certificates cannot be used for TLS.</exception>
    public static CertificateSet Of(X509Certificate2? certificate, IEnumerable<X509Certificate2>? authorities, IEnumerable<X509Certificate2>? intermediates)
    {
        CertificateSet set = new(certificate, authorities, intermediates);
        return set.CheckOwn() is { } problem ? throw new ArgumentException($"The certificate {problem}.", nameof(certificate)) : set;
    }

    /// <param name="authorities">The CA file, or null to use the operating system's CAs.</param>
    /// <param name="certificate">A PEM or PFX file with the certificate and its intermediates, in any order, or null for no certificate.</param>
    /// <param name="key">The key file, or null if the key is in the certificate file.</param>
    /// <param name="password">The password, which is used only if the key needs one.</param>
    /// <exception cref="IOException">The message names the file and what is wrong with it.</exception>
    public static CertificateSet Parse(PemFile? authorities, PemFile? certificate, PemFile? key, KeyPassword password)
    {
        List<X509Certificate2>? trusted = authorities?.Certificates();
        if (certificate is null) return new CertificateSet(null, trusted, null) { AuthorityFile = authorities?.Path };

        key ??= certificate;
        (X509Certificate2 own, X509Certificate2[] others) = !PfxFile.Is(certificate) ? JoinPem(certificate, key, password)
            : key.Path == certificate.Path ? PfxFile.Open(certificate, password)
            : throw new TlsFileException(
                certificate.Path, $"{certificate.Path} is a PFX file, which already contains the private key; do not specify the key file {key.Path}");
        CertificateSet set = new(own, trusted, others) { CertificateFile = certificate.Path, AuthorityFile = authorities?.Path };
        return set.CheckOwn() is { } problem ? throw new TlsFileException(certificate.Path, $"the certificate in {certificate.Path} {problem}") : set;
    }

    /// <summary>Creates the chain policy for a handshake, whose validation callback must call <see cref="CheckRemoteCertificate"/>.</summary>
    public X509ChainPolicy CreatePolicy() => TrustAnchors.CreatePolicy(Authorities);

    /// <summary>
    /// Returns the reason why the remote side's certificate is not trusted, as a sentence without a subject, or null if it is trusted. The caller must check
    /// the certificate's names.
    /// </summary>
    /// <param name="shown">The certificate that was passed to the validation callback.</param>
    /// <param name="chain">The chain that was passed to the validation callback. Its policy contains the intermediates that were sent.</param>
    /// <param name="errors">The errors that were passed to the validation callback.</param>
    /// <param name="usage">The remote side's role: <see cref="CertificateChecks.ServerUsage"/> or <see cref="CertificateChecks.ClientUsage"/>.</param>
    public string? CheckRemoteCertificate(X509Certificate? shown, X509Chain? chain, SslPolicyErrors errors, string usage) =>
        shown is not X509Certificate2 certificate || chain is null ? "is missing"
        : (errors & ~SslPolicyErrors.RemoteCertificateNameMismatch) == SslPolicyErrors.None ? null
        : Authorities is null ? CertificatePath.Rejected(chain, certificate).Problem
        : TrustAnchors.FindPath(certificate, chain.ChainPolicy.ExtraStore, Authorities, usage) is var path && IsFromSecret && !path.IsAnchored
            ? $"{path.Problem}; use the same cluster secret on both sides"
            : path.Problem;

    /// <inheritdoc cref="CertificateChecks.CheckHosts"/>
    public string? CheckHosts(X509Certificate2 certificate, params IReadOnlyCollection<string> hosts) =>
        IsFromSecret ? null : CertificateChecks.CheckHosts(certificate, hosts);

    /// <summary>
    /// Returns the reason why no connection can be made with this side's certificate, regardless of what the remote side trusts, or null if there is none.
    /// </summary>
    private string? CheckOwn() => Own is null ? null
        : CertificateChecks.CheckNames(Own.TargetCertificate) ?? (TrialHandshake.Run(Own) is { } failure
            ? $"fails a TLS handshake ({failure}); this system may not accept its key, its elliptic curve or a signature in its chain"
            : null);

    private static (X509Certificate2 Own, X509Certificate2[] Others) JoinPem(PemFile certificate, PemFile key, KeyPassword password)
    {
        List<X509Certificate2> chain = certificate.Certificates();
        string keyText = key.PrivateKey(password);
        foreach (X509Certificate2 candidate in chain)
        {
            if (WithKey(candidate, keyText) is { } own) return (own, [.. chain.Where(other => other != candidate)]);
        }

        throw new TlsFileException(key.Path, $"{key.Path} has no RSA or ECDSA key that matches the certificate in {certificate.Path}");
    }

    /// <summary>Combines a certificate with a key. Returns null if the key belongs to a different certificate.</summary>
    private static X509Certificate2? WithKey(X509Certificate2 certificate, string key)
    {
        try
        {
            X509Certificate2 joined = X509Certificate2.CreateFromPem(certificate.ExportCertificatePem(), key);

            // TLS on Windows cannot use a key that is only in memory.
            return OperatingSystem.IsWindows() ? X509CertificateLoader.LoadPkcs12(joined.Export(X509ContentType.Pkcs12), password: null) : joined;
        }
        catch (Exception error) when (error is CryptographicException or ArgumentException)
        {
            return null;
        }
    }
}
