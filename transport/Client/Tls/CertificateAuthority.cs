using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace DEngine.Tls;

/// <summary>A certificate and its private key, as PEM.</summary>
internal sealed record IssuedCertificate(string Certificate, string Key);

/// <summary>A certificate authority (CA) that issues certificates for nodes and clients. All keys that it generates are ECDSA keys on P-256.</summary>
internal sealed class CertificateAuthority : IDisposable
{
    private readonly AsymmetricAlgorithm _key;
    private readonly X509Certificate2 _root;

    /// <summary>Creates a new CA.</summary>
    public CertificateAuthority(DateTimeOffset from, DateTimeOffset until)
        : this("DEngine authority", ECDsa.Create(ECCurve.NamedCurves.nistP256), from, until)
    {
    }

    /// <summary>Creates a CA with the given key, and takes ownership of the key.</summary>
    public CertificateAuthority(string kind, ECDsa key, DateTimeOffset from, DateTimeOffset until)
    {
        // The name identifies the key, so that an old CA can be distinguished from a new one in a bundle or a message.
        CertificateRequest request = Request($"{kind} {Convert.ToHexStringLower(SHA256.HashData(key.ExportParameters(false).Q.X!), 0, 4)}", key);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, critical: true));
        (_root, _key) = (request.CreateSelfSigned(from, until), key);
    }

    private CertificateAuthority(X509Certificate2 root) => (_root, _key) = (root, (AsymmetricAlgorithm?)root.GetECDsaPrivateKey() ?? root.GetRSAPrivateKey()!);

    public DateTimeOffset Until => _root.NotAfter.ToUniversalTime();

    public IssuedCertificate Root => new(_root.ExportCertificatePem() + "\n", _key.ExportPkcs8PrivateKeyPem() + "\n");

    /// <summary>Loads an existing CA, which has an RSA or ECDSA key.</summary>
    /// <param name="certificates">The CA certificates as PEM. During a CA rotation, there are two.</param>
    /// <param name="key">The private key as PEM, without a password.</param>
    /// <returns>The CA, or null if the key does not belong to any CA among the certificates.</returns>
    /// <exception cref="CryptographicException">A certificate is corrupted.</exception>
    public static CertificateAuthority? Load(string certificates, string key)
    {
        X509Certificate2Collection all = [];
        all.ImportFromPem(certificates);
        X509Certificate2? root = all.Where(MayIssue).Select(WithKey).FirstOrDefault(found => found is not null);
        foreach (X509Certificate2 read in all) read.Dispose();
        return root is null ? null : new CertificateAuthority(root);

        static bool MayIssue(X509Certificate2 certificate) =>
            certificate.Extensions.OfType<X509BasicConstraintsExtension>().Any(limits => limits.CertificateAuthority);

        X509Certificate2? WithKey(X509Certificate2 certificate)
        {
            try
            {
                return X509Certificate2.CreateFromPem(certificate.ExportCertificatePem(), key);
            }
            catch (Exception other) when (other is CryptographicException or ArgumentException)
            {
                return null;
            }
        }
    }

    /// <param name="name">The common name, or null for a certificate that names no user.</param>
    /// <param name="hosts">The nodes' host names and addresses, which make the certificate a member's. Pass none for a client certificate.</param>
    /// <param name="from">The start of the validity period.</param>
    /// <param name="until">The end of the validity period, which must not be after <see cref="Until"/>.</param>
    public IssuedCertificate Issue(string? name, IReadOnlyList<string> hosts, DateTimeOffset from, DateTimeOffset until)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = Request(name, key);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForEndEntity(critical: true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, critical: true));
        if (_root.Extensions.OfType<X509SubjectKeyIdentifierExtension>().FirstOrDefault() is { } identifier)
            request.CertificateExtensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromSubjectKeyIdentifier(identifier));
        OidCollection usages = [new Oid(CertificateChecks.ClientUsage)];
        if (hosts.Count > 0)
        {
            usages.Add(new Oid(CertificateChecks.ServerUsage));
            SubjectAlternativeNameBuilder names = new();
            foreach (string host in hosts)
            {
                if (IPAddress.TryParse(host, out IPAddress? address)) names.AddIpAddress(address);
                else names.AddDnsName(host);
            }

            request.CertificateExtensions.Add(names.Build());
        }

        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension(usages, critical: false));
        X509SignatureGenerator signer = _key is RSA rsa
            ? X509SignatureGenerator.CreateForRSA(rsa, RSASignaturePadding.Pkcs1)
            : X509SignatureGenerator.CreateForECDsa((ECDsa)_key);
        using X509Certificate2 issued = request.Create(_root.SubjectName, signer, from, until, RandomNumberGenerator.GetBytes(16));
        return new IssuedCertificate(issued.ExportCertificatePem() + "\n", key.ExportPkcs8PrivateKeyPem() + "\n");
    }

    public void Dispose()
    {
        _root.Dispose();
        _key.Dispose();
    }

    private static CertificateRequest Request(string? name, ECDsa key)
    {
        X500DistinguishedNameBuilder subject = new();
        if (name is null) subject.AddOrganizationName("DEngine client");
        else subject.AddCommonName(name);
        CertificateRequest request = new(subject.Build(), key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        return request;
    }
}
