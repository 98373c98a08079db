using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using DEngine.Tls;

namespace DEngine.Server.Tests.Tls;

/// <summary>
/// Certificates as other tools issue them, good and bad. None has a key identifier, so only its signature identifies its issuer.
/// </summary>
internal sealed class TestCertificate
{
    private readonly AsymmetricAlgorithm _key;
    private readonly TestCertificate? _issuer;

    private TestCertificate(string name, TestCertificate? issuer, AsymmetricAlgorithm? key, int days, X509Extension[] extensions)
    {
        (_key, _issuer) = (key ?? ECDsa.Create(ECCurve.NamedCurves.nistP256), issuer);
        X500DistinguishedName subject = new($"CN={name}");
        CertificateRequest request = new(subject, new PublicKey(_key), HashAlgorithmName.SHA256);
        foreach (X509Extension extension in extensions) request.CertificateExtensions.Add(extension);
        Certificate = request.Create(
            issuer?.Certificate.SubjectName ?? subject, X509SignatureGenerator.CreateForECDsa((ECDsa)(issuer?._key ?? _key)),
            TlsCluster.Now.AddDays(-50), TlsCluster.Now.AddDays(days), RandomNumberGenerator.GetBytes(16));
    }

    public X509Certificate2 Certificate { get; }

    public string Pem => Certificate.ExportCertificatePem() + "\n";

    public IssuedCertificate Alone => new(Pem, _key.ExportPkcs8PrivateKeyPem());

    /// <summary>The certificate with its key, followed by all its issuers.</summary>
    public IssuedCertificate WithChain => Alone with { Certificate = Pem + _issuer?.WithChain.Certificate };

    public static TestCertificate Root(string name) => new(name, null, null, days: 300, [X509BasicConstraintsExtension.CreateForCertificateAuthority()]);

    public TestCertificate Authority(string name, int days = 200, int? levelsBelow = null, params X509Extension[] more) =>
        new(name, this, null, days, [X509BasicConstraintsExtension.CreateForCertificateAuthority(levelsBelow), .. more]);

    /// <summary>The same authority with the same key, issued once more.</summary>
    public TestCertificate Reissued(string name) => new(name, _issuer, _key, days: 250, [.. Certificate.Extensions]);

    public TestCertificate Client(string name) => new(name, this, null, days: 100, [Usages(CertificateChecks.ClientUsage)]);

    /// <summary>Issues a member certificate, by default for 127.0.0.1.</summary>
    public TestCertificate Node(string name, AsymmetricAlgorithm? key = null, int days = 100, X509Extension? names = null)
    {
        SubjectAlternativeNameBuilder loopback = new();
        loopback.AddIpAddress(IPAddress.Loopback);
        return new(name, this, key, days, [names ?? loopback.Build(), Usages(CertificateChecks.ServerUsage, CertificateChecks.ClientUsage)]);
    }

    public static X509Extension Usages(params string[] usages)
    {
        OidCollection all = [];
        foreach (string usage in usages) all.Add(new Oid(usage));
        return new X509EnhancedKeyUsageExtension(all, critical: false);
    }
}
