using System.Buffers.Binary;
using System.Security.Cryptography;
using DEngine.Protocol.KeyValue;

namespace DEngine.Protocol.Access;

/// <summary>What the log keeps of a password: PBKDF2 with HMAC-SHA-512. Making and verifying one is slow, and never happens on the loop.</summary>
internal sealed class PasswordHash(int iterations, ReadOnlyMemory<byte> salt, ReadOnlyMemory<byte> hash)
{
    /// <summary>OWASP's recommendation for this function. Each hash names its own count, so every release verifies those of another.</summary>
    public const int DefaultIterations = 220_000;

    public const int SaltBytes = 16, HashBytes = 32, PasswordBytesMax = 1024;

    private const int IterationsMax = 5_000_000;

    public ReadOnlySpan<byte> Hash => hash.Span;

    public static PasswordHash Of(ReadOnlySpan<byte> password, byte[] salt, int iterations) => new(iterations, salt, Derive(password, salt, iterations));

    /// <summary>Null: the user has no password.</summary>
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

    /// <summary>A refusal takes as long for a hash of 0.2.0 as for a new one, so its time does not tell whether a user exists.</summary>
    public bool Verifies(ReadOnlySpan<byte> password)
    {
        if (CryptographicOperations.FixedTimeEquals(Derive(password, salt.Span, iterations), hash.Span)) return true;
        if (iterations < DefaultIterations) _ = Derive(password, salt.Span, DefaultIterations - iterations);
        return false;
    }

    /// <summary>The <see cref="LoginProof.Id"/> of a password. Guesses could be tried quickly against it, so it never reaches a disk or a client.</summary>
    public UInt128 QuickHashOf(ReadOnlySpan<byte> password) =>
        BinaryPrimitives.ReadUInt128LittleEndian(CryptographicOperations.HmacData(HashAlgorithmName.SHA512, hash.Span, password));

    private static byte[] Derive(ReadOnlySpan<byte> password, ReadOnlySpan<byte> salt, int iterations) =>
        Rfc2898DeriveBytes.Pbkdf2(password, salt, iterations, HashAlgorithmName.SHA512, HashBytes);

    private void Write(FieldWriter fields) => fields.Number(iterations).Bytes(salt.Span).Bytes(hash.Span);
}
