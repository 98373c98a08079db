using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using DEngine.Tls;

namespace DEngine.Server.CommandLine.Certificates;

/// <summary>A certificate and its private key, as PEM.</summary>
internal sealed record IssuedCertificate(string Certificate, string Key);

/// <summary>A new authority, which issues certificates for nodes and clients. All keys are ECDSA on P-256.</summary>
internal sealed class CertificateAuthority : IDisposable
{
    private readonly ECDsa _key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
    private readonly X509Certificate2 _root;

    public CertificateAuthority(DateTimeOffset from, DateTimeOffset until)
    {
        // A name of its own, so that a bundle and a message tell the old authority from the new one.
        CertificateRequest request = Request($"DEngine authority {RandomNumberGenerator.GetHexString(8, lowercase: true)}", _key);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, critical: true));
        _root = request.CreateSelfSigned(from, until);
    }

    public IssuedCertificate Root => new(_root.ExportCertificatePem() + "\n", _key.ExportPkcs8PrivateKeyPem() + "\n");

    /// <param name="name">The common name.</param>
    /// <param name="hosts">Names and addresses of nodes, which make it a member's certificate; none for a client's.</param>
    /// <param name="from">Not before the authority's own start.</param>
    /// <param name="until">Not after its end.</param>
    public IssuedCertificate Issue(string name, IReadOnlyList<string> hosts, DateTimeOffset from, DateTimeOffset until)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = Request(name, key);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForEndEntity(critical: true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, critical: true));
        request.CertificateExtensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromCertificate(_root, includeKeyIdentifier: true, includeIssuerAndSerial: false));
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
        using X509Certificate2 issued = request.Create(_root, from, until, RandomNumberGenerator.GetBytes(16));
        return new IssuedCertificate(issued.ExportCertificatePem() + "\n", key.ExportPkcs8PrivateKeyPem() + "\n");
    }

    public void Dispose()
    {
        _root.Dispose();
        _key.Dispose();
    }

    private static CertificateRequest Request(string name, ECDsa key)
    {
        X500DistinguishedNameBuilder subject = new();
        subject.AddCommonName(name);
        CertificateRequest request = new(subject.Build(), key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        return request;
    }
}
