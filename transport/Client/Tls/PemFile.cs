using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;

namespace DEngine.Tls;

/// <summary>
/// A file with certificates or a key. Unlike .NET's own import methods, it never skips a truncated or corrupted block, because the file may be only partly
/// written.
/// </summary>
/// <param name="Path">The file's path, for messages.</param>
/// <param name="Bytes">The file's content.</param>
internal sealed partial record PemFile(string Path, byte[] Bytes)
{
    private const int BytesMax = 4 << 20;
    private const byte DerSequence = 0x30;
    private const string Begin = "-----BEGIN ", End = "-----END ";
    private const string EncryptedPkcs8 = "ENCRYPTED PRIVATE KEY";

    /// <exception cref="IOException">The file cannot be read.</exception>
    public static PemFile Read(string path)
    {
        try
        {
            using FileStream file = new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);
            using MemoryStream content = new();
            Span<byte> piece = stackalloc byte[4096];
            for (int count; content.Length <= BytesMax && (count = file.Read(piece)) > 0;) content.Write(piece[..count]);
            return content.Length <= BytesMax ? new PemFile(path, content.ToArray()) : throw new IOException($"it is larger than {BytesMax >> 20} MiB");
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or ArgumentException)
        {
            string why = error is FileNotFoundException or DirectoryNotFoundException ? "there is no such file"
                : Directory.Exists(path) ? "it is a directory"
                : error is UnauthorizedAccessException ? "permission denied" : error.Message.TrimEnd('.');
            throw new TlsFileException(path, $"{path} cannot be read: {why}", error);
        }
    }

    /// <summary>Returns the file's certificates in order. There is at least one.</summary>
    /// <exception cref="IOException">The file has no certificate, or a certificate is corrupted.</exception>
    public List<X509Certificate2> Certificates()
    {
        List<Block> blocks = Blocks();
        try
        {
            if (blocks.Count == 0 && Bytes is [DerSequence, >= 0x81, ..]) return [Load(Bytes)];
            List<X509Certificate2> found = [.. blocks.Where(block => block.Label is "CERTIFICATE" or "X509 CERTIFICATE").Select(block => Load(block.Data))];
            return found.Count > 0 ? found : throw MissingBlockError("certificate", blocks);
        }
        catch (CryptographicException error)
        {
            throw blocks.Count == 0 ? MissingBlockError("certificate", blocks) : new TlsFileException(Path, $"{Path} contains a corrupted certificate", error);
        }
    }

    /// <summary>Returns the first private key, as well-formed PEM without a password.</summary>
    /// <exception cref="IOException">The file has no usable private key.</exception>
    public string PrivateKey(KeyPassword password)
    {
        List<Block> blocks = Blocks();
        Block key = blocks.Find(block => block.Label is "PRIVATE KEY" or "RSA PRIVATE KEY" or "EC PRIVATE KEY" or EncryptedPkcs8)
            ?? throw MissingBlockError("private key", blocks);
        (string label, byte[]? plain) = key switch
        {
            { Label: EncryptedPkcs8 } => ("PRIVATE KEY", EncryptedKeys.DecryptPkcs8(key.Data, password.Text ?? "")),
            { Encryption: { } header } => (key.Label, EncryptedKeys.DecryptTraditional(key.Data, header, password.Text ?? "")),
            _ => (key.Label, key.Data),
        };
        return PemEncoding.WriteString(label, plain ?? throw password.CreateOpenError(Path, "the key is not an RSA or ECDSA key encrypted with AES or 3DES"));
    }

    /// <summary>Decodes a certificate's names and dates now. .NET decodes them on first use, which must not happen in a running node.</summary>
    /// <exception cref="CryptographicException">The names or dates are corrupted.</exception>
    public static X509Certificate2 Decoded(X509Certificate2 certificate)
    {
        _ = (certificate.Subject, certificate.Issuer, certificate.NotBefore, certificate.NotAfter);
        return certificate;
    }

    private static X509Certificate2 Load(byte[] data) => Decoded(X509CertificateLoader.LoadCertificate(data));

    private TlsFileException MissingBlockError(string what, List<Block> blocks) => new(
        Path,
        blocks.Count > 0 ? $"{Path} has no {what}, only {string.Join(", ", blocks.Select(block => block.Label).Distinct())}"
        : Bytes.Length == 0 ? $"{Path} is empty"
        : PfxFile.Is(this) ? $"{Path} is a PFX file, which can be used only as the certificate file; separate key and CA files must be in PEM format"
        : $"{Path} has no {what} in PEM format (beginning with -----BEGIN); save it as UTF-8, or use openssl to convert other formats");

    private List<Block> Blocks()
    {
        // Decoding is lenient, because the file may be binary, and the text between blocks may be in any code page.
        using StreamReader reader = new(new MemoryStream(Bytes));
        string text = reader.ReadToEnd();
        List<Block> blocks = [.. text.Split(Begin).Skip(1).Select(rest => ParseBlock(Begin + rest)).OfType<Block>()];
        return blocks.Count == Math.Max(text.AsSpan().Count(Begin), text.AsSpan().Count(End)) ? blocks : throw new TlsFileException(
            Path, $"{Path} is truncated or corrupted: a PEM block lacks its BEGIN or END line, or has text that is not base64, such as quotes or \\n");
    }

    private static Block? ParseBlock(string text)
    {
        Match encryption = EncryptionHeaders().Match(text);
        string pem = text.Remove(encryption.Index, encryption.Length);
        return PemEncoding.TryFind(pem, out PemFields found)
            ? new Block(pem[found.Label], Convert.FromBase64String(pem[found.Base64Data]), encryption.Success ? encryption.Groups["value"].Value : null)
            : null;
    }

    /// <summary>Matches the headers of a key in OpenSSL's legacy format, which RFC 7468, and therefore <see cref="PemEncoding"/>, does not allow.</summary>
    [GeneratedRegex(@"(?:Proc-Type:\s*4,ENCRYPTED\s+)?DEK-Info:\s*(?<value>[A-Z0-9-]+,[0-9A-Fa-f]+)")]
    private static partial Regex EncryptionHeaders();

    /// <param name="Label">What follows BEGIN.</param>
    /// <param name="Data">The body.</param>
    /// <param name="Encryption">The value of the block's "DEK-Info" header, or null if it has none.</param>
    private sealed record Block(string Label, byte[] Data, string? Encryption);
}
