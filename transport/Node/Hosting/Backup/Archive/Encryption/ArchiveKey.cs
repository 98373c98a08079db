using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;

namespace DEngine.Archive;

/// <summary>A key of an archive. It is no record, so that nothing prints its secret.</summary>
internal sealed partial class ArchiveKey
{
    public const int IdBytes = 8;

    private const int SecretBytes = 32;
    private const string LinePattern = "(?<id>[0-9a-fA-F]{16}):(?<secret>[0-9a-fA-F]{64})";

    private readonly byte[] _secret;

    private ArchiveKey(byte[] secret) =>
        (_secret, Id) = (secret, Convert.ToHexStringLower(HKDF.DeriveKey(HashAlgorithmName.SHA256, secret, IdBytes, info: [.. "dengine key id"u8])));

    /// <summary>Names the key in files and messages. It is derived from the secret, and tells nothing about it.</summary>
    public string Id { get; }

    public static ArchiveKey Generate() => new(RandomNumberGenerator.GetBytes(SecretBytes));

    /// <returns>Null: the line is no key, or has been changed, so that its id is not its secret's.</returns>
    public static ArchiveKey? TryParse(string line) =>
        Line().Match(line) is { Success: true } found && found.Length == line.Length && new ArchiveKey(Convert.FromHexString(found.Groups["secret"].Value)) is var key
        && key.Id.Equals(found.Groups["id"].Value, StringComparison.OrdinalIgnoreCase) ? key : null;

    /// <summary>Whether a text has a key in it or is a key's secret, so that no message may repeat it.</summary>
    public static bool IsIn(string text) => Line().IsMatch(text) || (text.Length == 2 * SecretBytes && text.All(char.IsAsciiHexDigit));

    /// <summary>As a key file has it, with the secret.</summary>
    public string ToLine() => $"{Id}:{Convert.ToHexStringLower(_secret)}";

    /// <summary>The key of one file. Under another name or salt the file cannot be decrypted.</summary>
    public byte[] Derive(ReadOnlySpan<byte> salt, string name) =>
        HKDF.DeriveKey(HashAlgorithmName.SHA256, _secret, SecretBytes, salt.ToArray(), Encoding.UTF8.GetBytes($"dengine file {name}"));

    [GeneratedRegex(LinePattern)]
    private static partial Regex Line();
}
