using System.Buffers.Binary;
using System.Security.Cryptography;
using DEngine.Protocol.KeyValue;

namespace DEngine.Protocol.Access;

/// <summary>
/// The form in which the log stores a password: PBKDF2 with HMAC-SHA-512. Computing or verifying a hash is slow, and never happens on the event loop.
/// </summary>
internal sealed class PasswordHash(int iterations, ReadOnlyMemory<byte> salt, ReadOnlyMemory<byte> hash)
{
    /// <summary>
    /// The iteration count that OWASP recommends for this function. Each hash stores its own count, so every release can verify the hashes of any other.
    /// </summary>
    public const int DefaultIterations = 220_000;

    public const int SaltBytes = 16, HashBytes = 32, PasswordBytesMax = 1024;

    private const int IterationsMax = 5_000_000;

    public ReadOnlySpan<byte> Hash => hash.Span;

    public static PasswordHash Of(ReadOnlySpan<byte> password, byte[] salt, int iterations) => new(iterations, salt, Derive(password, salt, iterations));

    /// <summary>Reads a hash, or returns null if the user has no password.</summary>
    public static PasswordHash? Read(FieldReader fields)
    {
        int count = (int)fields.Number(0, IterationsMax);
        if (count == 0) return null;
        (byte[] salt, byte[] hash) = (fields.Bytes().ToArray(), fields.Bytes().ToArray());
        fields.Require(salt.Length == SaltBytes && hash.Length == HashBytes);
        return new PasswordHash(count, salt, hash);
    }

    public static void Write(FieldWriter fields, PasswordHash? password)
    {
        if (password is null) fields.Number(0);
        else password.Write(fields);
    }

    /// <summary>
    /// Returns true if the password matches. A rejection takes as long for a hash from release 0.2.0 as for a new one, so its timing does not reveal whether a
    /// user exists.
    /// </summary>
    public bool Verifies(ReadOnlySpan<byte> password)
    {
        if (CryptographicOperations.FixedTimeEquals(Derive(password, salt.Span, iterations), hash.Span)) return true;
        if (iterations < DefaultIterations) _ = Derive(password, salt.Span, DefaultIterations - iterations);
        return false;
    }

    /// <summary>
    /// Returns the <see cref="CredentialProof.Id"/> of a password. Guesses could be tested quickly against it, so it is never written to
    /// disk or sent to a client.
    /// </summary>
    public UInt128 QuickHashOf(ReadOnlySpan<byte> password) =>
        BinaryPrimitives.ReadUInt128LittleEndian(CryptographicOperations.HmacData(HashAlgorithmName.SHA512, hash.Span, password));

    private static byte[] Derive(ReadOnlySpan<byte> password, ReadOnlySpan<byte> salt, int iterations) =>
        Rfc2898DeriveBytes.Pbkdf2(password, salt, iterations, HashAlgorithmName.SHA512, HashBytes);

    private void Write(FieldWriter fields) => fields.Number(iterations).Bytes(salt.Span).Bytes(hash.Span);
}
