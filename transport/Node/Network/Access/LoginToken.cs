using System.Buffers.Binary;
using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using DEngine.Core.StateMachine.Access;
using DEngine.Protocol.Access;

namespace DEngine.Network.Access;

/// <summary>
/// An authentication token, which consists of a signature, the expiry in Unix milliseconds, and the user's name, encoded in base64url. The key of its
/// HMAC-SHA-256 is the user's salted password hash, which every node has but no client has. Any node can therefore verify a token, and changing the password
/// invalidates it. Turning authentication off invalidates it too.
/// </summary>
internal sealed class LoginToken
{
    private const int NameOffset = HMACSHA256.HashSizeInBytes + sizeof(long);
    private const string Scheme = "Bearer ";

    private readonly byte[] _bytes;

    private LoginToken(byte[] bytes) => (_bytes, User) = (bytes, Encoding.UTF8.GetString(bytes.AsSpan(NameOffset)));

    /// <summary>The user name that the token claims.</summary>
    public string User { get; }

    /// <summary>The expiry with which the token was issued, in Unix milliseconds.</summary>
    public long EndMs => BinaryPrimitives.ReadInt64LittleEndian(_bytes.AsSpan(HMACSHA256.HashSizeInBytes));

    /// <summary>Issues a token. The user must have a password.</summary>
    public static string Issue(Account user, AccessState state, DateTimeOffset expiry)
    {
        byte[] bytes = [.. new byte[NameOffset], .. Encoding.UTF8.GetBytes(user.Name)];
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(HMACSHA256.HashSizeInBytes), expiry.ToUnixTimeMilliseconds());
        Sign(bytes, user, state).CopyTo(bytes, 0);
        return Base64Url.EncodeToString(bytes);
    }

    /// <summary>Parses a token, or returns null if the text is not one.</summary>
    public static LoginToken? TryRead(string token)
    {
        ReadOnlySpan<char> text = token.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase) ? token.AsSpan(Scheme.Length) : token;
        if (!Base64Url.IsValid(text, out int length) || length is <= NameOffset or > NameOffset + AccessFields.NameBytesMax) return null;
        byte[] bytes = new byte[length];
        return Base64Url.DecodeFromChars(text, bytes, out _, out _) == System.Buffers.OperationStatus.Done ? new LoginToken(bytes) : null;
    }

    /// <summary>Returns the token's proof, which identifies it by half of its signature.</summary>
    public CredentialProof ToProof(Account user) => new(user.LoginId, BinaryPrimitives.ReadUInt128LittleEndian(_bytes), EndMs);

    public bool IsSignedFor(Account user, AccessState state) =>
        user.Password is not null && CryptographicOperations.FixedTimeEquals(Sign(_bytes, user, state), _bytes.AsSpan(0, HMACSHA256.HashSizeInBytes));

    private static byte[] Sign(byte[] token, Account user, AccessState state)
    {
        byte[] signed = [.. new byte[sizeof(long)], .. token.AsSpan(HMACSHA256.HashSizeInBytes)];
        BinaryPrimitives.WriteInt64LittleEndian(signed, state.EnabledAt);
        return HMACSHA256.HashData(user.Password!.Hash, signed);
    }
}
