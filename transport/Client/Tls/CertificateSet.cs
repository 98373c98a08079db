using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace DEngine.Tls;

/// <summary>One side's certificate and the authorities that it trusts. Immutable, and never disposed of: a handshake may still use a replaced set.</summary>
internal sealed class CertificateSet
{
    /// <exception cref="ArgumentException">The certificate has no private key, or no authority is a root.</exception>
    public CertificateSet(X509Certificate2? certificate, IEnumerable<X509Certificate2>? authorities, IEnumerable<X509Certificate2>? intermediates)
    {
        if (certificate is { HasPrivateKey: false }) throw new ArgumentException("The certificate has no private key.", nameof(certificate));
        Authorities = authorities is null ? null : [.. authorities];
        if (Authorities?.Any(IsRoot) == false) throw new ArgumentException("None of the authorities is a root (self-signed) certificate.", nameof(authorities));
        Intermediates = [.. intermediates ?? []];
        Own = certificate is null ? null : SslStreamCertificateContext.Create(certificate, [.. Intermediates, .. Authorities ?? []], offline: true);
    }

    /// <summary>Null: this side shows no certificate.</summary>
    public SslStreamCertificateContext? Own { get; }

    public X509Certificate2Collection Intermediates { get; }

    /// <summary>Null: those of the operating system.</summary>
    public X509Certificate2Collection? Authorities { get; }

    /// <param name="authorities">Null: those of the operating system.</param>
    /// <param name="certificate">With its intermediates, in any order. Null: none.</param>
    /// <param name="key">Null: it is in the certificate's file.</param>
    /// <exception cref="IOException">The message names the file and what is wrong with it.</exception>
    public static CertificateSet Parse(PemFile? authorities, PemFile? certificate, PemFile? key)
    {
        List<X509Certificate2>? trusted = authorities?.Certificates();
        if (trusted?.Exists(IsRoot) == false)
            throw new IOException($"{authorities!.Path} has no root (self-signed) certificate; add that of \"{CertificateChecks.Show(trusted[^1].Issuer)}\"");
        if (certificate is null) return new CertificateSet(null, trusted, null);

        List<X509Certificate2> chain = certificate.Certificates();
        key ??= certificate;
        string keyText = key.PrivateKey();
        foreach (X509Certificate2 candidate in chain)
        {
            if (WithKey(candidate, keyText) is { } own) return new CertificateSet(own, trusted, chain.Where(other => other != candidate));
        }

        throw new IOException($"{key.Path} has no RSA or ECDSA key that belongs to the certificate in {certificate.Path}");
    }

    public static bool IsRoot(X509Certificate2 certificate) => certificate.SubjectName.RawData.AsSpan().SequenceEqual(certificate.IssuerName.RawData);

    /// <summary>Nothing is downloaded: a stranger's certificate must not make this process fetch a URL.</summary>
    public X509ChainPolicy CreatePolicy()
    {
        X509ChainPolicy policy = new() { RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true };
        if (Authorities is null) return policy;
        policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        policy.CustomTrustStore.AddRange(Authorities);
        return policy;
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
