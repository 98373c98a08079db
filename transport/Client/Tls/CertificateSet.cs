using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using DEngine.Platform;

namespace DEngine.Tls;

/// <summary>
/// One side's certificate and the authorities that it trusts. The certificate has passed a handshake. Immutable, and never disposed of: a connection may still
/// use a replaced set.
/// </summary>
internal sealed class CertificateSet
{
    /// <exception cref="ArgumentException">The certificate has no private key, or the authorities are none.</exception>
    private CertificateSet(X509Certificate2? certificate, IEnumerable<X509Certificate2>? authorities, IEnumerable<X509Certificate2>? intermediates)
    {
        HomeDirectory.Ensure();
        if (certificate is { HasPrivateKey: false }) throw new ArgumentException("The certificate has no private key.", nameof(certificate));
        Authorities = authorities is null ? null : [.. authorities];
        if (Authorities is []) throw new ArgumentException("The list of certificate authorities (CAs) is empty.", nameof(authorities));
        Intermediates = [.. intermediates ?? []];
        if (certificate is null) return;

        // Of two authorities with one name the first is sent along, so the one that has signed stands before the others.
        IEnumerable<X509Certificate2> above = TrustAnchors.FindPath(certificate, Intermediates, Authorities ?? []).Certificates.Skip(1);
        Own = SslStreamCertificateContext.Create(certificate, [.. Intermediates, .. above, .. Authorities ?? []], offline: true);
    }

    /// <summary>Null: this side shows no certificate.</summary>
    public SslStreamCertificateContext? Own { get; }

    public X509Certificate2Collection Intermediates { get; }

    /// <summary>Null: those of the operating system.</summary>
    public X509Certificate2Collection? Authorities { get; }

    /// <summary>For messages. Null: the certificate was given in code.</summary>
    public string? CertificateFile { get; private init; }

    /// <summary>The same for the authorities.</summary>
    public string? AuthorityFile { get; private init; }

    /// <summary>Of certificates that the application has loaded.</summary>
    /// <exception cref="ArgumentException">They cannot be used for TLS.</exception>
    public static CertificateSet Of(X509Certificate2? certificate, IEnumerable<X509Certificate2>? authorities, IEnumerable<X509Certificate2>? intermediates)
    {
        CertificateSet set = new(certificate, authorities, intermediates);
        return set.CheckOwn() is { } problem ? throw new ArgumentException($"The certificate {problem}.", nameof(certificate)) : set;
    }

    /// <param name="authorities">Null: those of the operating system.</param>
    /// <param name="certificate">With its intermediates, in any order; PEM or PFX. Null: none.</param>
    /// <param name="key">Null: it is in the certificate's file.</param>
    /// <param name="password">Counts only if the key needs one.</param>
    /// <exception cref="IOException">The message names the file and what is wrong with it.</exception>
    public static CertificateSet Parse(PemFile? authorities, PemFile? certificate, PemFile? key, KeyPassword password)
    {
        List<X509Certificate2>? trusted = authorities?.Certificates();
        if (certificate is null) return new CertificateSet(null, trusted, null) { AuthorityFile = authorities?.Path };

        key ??= certificate;
        (X509Certificate2 own, X509Certificate2[] others) = !PfxFile.Is(certificate) ? JoinPem(certificate, key, password)
            : key.Path == certificate.Path ? PfxFile.Open(certificate, password)
            : throw new IOException($"{certificate.Path} is a PFX file, which already contains the private key; do not specify the key file {key.Path}");
        CertificateSet set = new(own, trusted, others) { CertificateFile = certificate.Path, AuthorityFile = authorities?.Path };
        return set.CheckOwn() is { } problem ? throw new IOException($"the certificate in {certificate.Path} {problem}") : set;
    }

    /// <summary>For a handshake, whose validation callback must ask <see cref="CheckShown"/>.</summary>
    public X509ChainPolicy CreatePolicy() => TrustAnchors.CreatePolicy(Authorities);

    /// <summary>Why the other side's certificate is not trusted, as a sentence without a subject; null: it is. Its names are the caller's to check.</summary>
    /// <param name="shown">As the validation callback gets it.</param>
    /// <param name="chain">The same. Its policy has the intermediates that were sent.</param>
    /// <param name="errors">The same.</param>
    /// <param name="usage">The other side's part: <see cref="CertificateChecks.ServerUsage"/> or <see cref="CertificateChecks.ClientUsage"/>.</param>
    public string? CheckShown(X509Certificate? shown, X509Chain? chain, SslPolicyErrors errors, string usage) =>
        shown is not X509Certificate2 certificate || chain is null ? "is missing"
        : (errors & ~SslPolicyErrors.RemoteCertificateNameMismatch) == SslPolicyErrors.None ? null
        : Authorities is null ? CertificatePath.Refused(chain, certificate).Problem
        : TrustAnchors.FindPath(certificate, chain.ChainPolicy.ExtraStore, Authorities, usage).Problem;

    /// <summary>Why no connection can be made with this side's certificate, whoever the other side trusts.</summary>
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

        throw new IOException($"{key.Path} has no RSA or ECDSA key that matches the certificate in {certificate.Path}");
    }

    /// <summary>Null: the key is another certificate's.</summary>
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
