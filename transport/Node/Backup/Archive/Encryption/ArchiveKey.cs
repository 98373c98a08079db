using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;

namespace DEngine.Archive;

/// <summary>An encryption key for an archive. It is deliberately not a record, so that nothing prints its secret.</summary>
internal sealed partial class ArchiveKey
{
    public const int IdBytes = 8;

    private const int SecretBytes = 32;
    private const string LinePattern = "(?<id>[0-9a-fA-F]{16}):(?<secret>[0-9a-fA-F]{64})";

    private readonly byte[] _secret;

    private ArchiveKey(byte[] secret) =>
        (_secret, Id) = (secret, Convert.ToHexStringLower(HKDF.DeriveKey(HashAlgorithmName.SHA256, secret, IdBytes, info: [.. "dengine key id"u8])));

    /// <summary>Identifies the key in files and messages. It is derived from the secret, but reveals nothing about it.</summary>
    public string Id { get; }

    public static ArchiveKey Generate() => new(RandomNumberGenerator.GetBytes(SecretBytes));

    /// <returns>The key, or null if the line is not a key, or was modified so that its ID does not match its secret.</returns>
    public static ArchiveKey? TryParse(string line) =>
        Line().Match(line) is { Success: true } found && found.Length == line.Length && new ArchiveKey(
            Convert.FromHexString(found.Groups["secret"].Value)) is var key
        && key.Id.Equals(found.Groups["id"].Value, StringComparison.OrdinalIgnoreCase) ? key : null;

    /// <summary>Returns whether a text contains a key or is a key's secret, in which case no message may quote it.</summary>
    public static bool ContainsKey(string text) => Line().IsMatch(text) || (text.Length == 2 * SecretBytes && text.All(char.IsAsciiHexDigit));

    /// <summary>Returns the key's line in a key file, which includes the secret.</summary>
    public string ToLine() => $"{Id}:{Convert.ToHexStringLower(_secret)}";

    /// <summary>Derives the key for one file. With a different name or salt, the file cannot be decrypted.</summary>
    public byte[] Derive(ReadOnlySpan<byte> salt, string name) =>
        HKDF.DeriveKey(HashAlgorithmName.SHA256, _secret, SecretBytes, salt.ToArray(), Encoding.UTF8.GetBytes($"dengine file {name}"));

    [GeneratedRegex(LinePattern)]
    private static partial Regex Line();
}
