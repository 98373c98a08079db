using System.Security.Cryptography;
using System.Text;
using DEngine.Platform;

namespace DEngine.Tls;

/// <summary>
/// The secret that a cluster's nodes and clients share. Every process derives the same certificate authority (CA) from it, and issues its own certificate,
/// which gives mutual TLS without certificate files. While the secret is being changed, the text lists several: all are trusted, and the first one signs.
/// </summary>
/// <remarks>The derivation is a wire format (docs/internals/wire-format.md). No message may contain the text.</remarks>
internal sealed class ClusterSecret
{
    /// <summary>The environment variable from which clients read the secret.</summary>
    public const string Variable = "DENGINE_SECRET";

    /// <summary>Describes a valid text, for error messages.</summary>
    public const string Allowed = "at least 32 random letters, digits and symbols, which `dengine secret` or `openssl rand -hex 32` generates";

    /// <summary>Anyone who sees a certificate can test guesses offline, so a secret must be too long to guess.</summary>
    private const int CharactersMin = 32;

    /// <summary>The certificates do not depend on any clock. Only a new secret revokes them.</summary>
    private static readonly DateTimeOffset From = DateTimeOffset.UnixEpoch, Until = From.AddYears(200);

    private readonly string[] _secrets;

    private ClusterSecret(string[] secrets) => _secrets = secrets;

    /// <summary>The CA certificates of all listed secrets, as PEM.</summary>
    public string Authorities => string.Concat(_secrets.Select(static secret =>
    {
        using CertificateAuthority authority = Derive(secret);
        return authority.Root.Certificate;
    }));

    public static string Generate() => RandomNumberGenerator.GetHexString(64, lowercase: true);

    /// <summary>Describes what is wrong with a text without quoting it, or returns null if it is valid.</summary>
    public static string? FindFault(string text) => Split(text) switch
    {
        [] => "an empty secret",
        var all when all.Any(static secret => secret.Length < CharactersMin) => "a secret that is too short",
        var all when all.Any(static secret => secret.Any(static c => c is < '!' or > '~' or ';' or '"' or '\'')) =>
            "a secret with a quote, a semicolon or a character that is not printable ASCII",
        _ => null,
    };

    /// <param name="text">One or more secrets, separated by white space or commas.</param>
    /// <param name="source">The setting or file that contains the text, for the error message.</param>
    /// <exception cref="IOException">The text is invalid, or this machine cannot use TLS.</exception>
    public static ClusterSecret Parse(string text, string source) =>
        FindFault(text) is { } fault ? throw new IOException($"{source}: found {fault}, allowed: {Allowed}")
        : OpenSsl.IsMissing ? throw new IOException(OpenSsl.Needed("TLS"))
        : new ClusterSecret(Split(text));

    /// <summary>Returns whether a path names no file and looks like generated secrets, so that an error must not repeat it.</summary>
    public static bool IsMistakenForPath(string path) =>
        Path.GetFileName(path) is var name && FindFault(name) is null && Split(name).All(static part => part.All(char.IsAsciiHexDigit)) && !File.Exists(path);

    /// <summary>Reads the text of a secret file, in the encoding that its byte order mark declares.</summary>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public static string ReadFile(string path)
    {
        if (IsMistakenForPath(path)) throw new IOException($"the path of the secret file looks like the secret itself: give a path, or set {Variable}");
        using StreamReader reader = new(new MemoryStream(PemFile.Read(path).Bytes));
        return reader.ReadToEnd();
    }

    /// <summary>Derives the CA that signs certificates.</summary>
    public CertificateAuthority CreateAuthority() => Derive(_secrets[0]);

    /// <summary>Issues this process's own certificate. A client's names no user, so that it still has to authenticate if authentication is enabled.</summary>
    /// <param name="hosts">A node's host names and addresses, or none for a client.</param>
    public CertificateSet Issue(IReadOnlyList<string> hosts)
    {
        using CertificateAuthority authority = CreateAuthority();
        return CertificateSet.OfSecret(authority.Issue(hosts.Count > 0 ? "dengine node" : null, hosts, From, Until), Authorities);
    }

    private static string[] Split(string text) => text.Split([' ', '\t', '\r', '\n', ','], StringSplitOptions.RemoveEmptyEntries);

    private static CertificateAuthority Derive(string secret)
    {
        byte[] scalar = HKDF.DeriveKey(HashAlgorithmName.SHA256, Encoding.ASCII.GetBytes(secret), 32, info: [.. "DEngine cluster CA 1"u8]);

        // A private key must be less than the order of the curve, which is greater than 2^255.
        scalar[0] &= 0x7F;
        return new CertificateAuthority("DEngine secret", ECDsa.Create(new ECParameters { Curve = ECCurve.NamedCurves.nistP256, D = scalar }), From, Until);
    }
}
