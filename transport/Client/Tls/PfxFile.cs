using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace DEngine.Tls;

/// <summary>A certificate with its key and intermediates in PKCS #12, as Windows exports them: .pfx or .p12.</summary>
internal static class PfxFile
{
    /// <summary>
    /// The limit on key derivation iterations. .NET's default limits are meant for untrusted files, and reject the 600,000 iterations that hardened exports
    /// use.
    /// </summary>
    private const int IterationsMax = 10_000_000;

    /// <summary>The other possible causes of a failure. .NET reports an unsupported algorithm in the same way as a wrong password.</summary>
    private const string OtherCauses = "the file is corrupted, or it uses an algorithm that .NET does not support, such as a PBMAC1 or SHA-224 MAC. "
        + "If the password is correct, export the file again with AES-256 and a SHA-256 MAC, as \"openssl pkcs12 -export\" does by default";

    /// <summary>Detects a PFX file by its content, regardless of its name: a SEQUENCE that begins with the version, INTEGER 3 (RFC 7292, section 4).</summary>
    public static bool Is(PemFile file) =>
        file.Bytes is [0x30, var length, .. var rest] && rest.AsSpan(Math.Min(rest.Length, length > 0x80 ? length - 0x80 : 0)) is [2, 1, 3, ..];

    /// <exception cref="IOException">The file cannot be opened, or does not have exactly one key.</exception>
    public static (X509Certificate2 Own, X509Certificate2[] Others) Open(PemFile file, KeyPassword password)
    {
        // The environment variable may be set for a different file, while this one has no password.
        X509Certificate2Collection all = TryLoad(file, password.Text) ?? (password.Text is null ? null : TryLoad(file, password: null))
            ?? throw password.CreateOpenError(file.Path, OtherCauses);
        X509Certificate2[] withKey = [.. all.Where(certificate => certificate.HasPrivateKey)];
        return withKey is [var own]
            ? (PemFile.Decoded(own), [.. all.Where(certificate => !certificate.HasPrivateKey).Select(PemFile.Decoded)])
            : throw new TlsFileException(file.Path, $"{file.Path} has {withKey.Length} certificates with a private key; export it with exactly one");
    }

    private static X509Certificate2Collection? TryLoad(PemFile file, string? password)
    {
        Pkcs12LoaderLimits limits = new(Pkcs12LoaderLimits.Defaults)
        {
            MacIterationLimit = IterationsMax,
            IndividualKdfIterationLimit = IterationsMax,
            TotalKdfIterationLimit = IterationsMax,
        };
        try
        {
            return X509CertificateLoader.LoadPkcs12Collection(file.Bytes, password, X509KeyStorageFlags.DefaultKeySet, limits);
        }
        catch (CryptographicException error) when (error is not Pkcs12LoadLimitExceededException)
        {
            return null;
        }
    }
}
