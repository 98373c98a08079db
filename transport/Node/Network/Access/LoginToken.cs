using System.Buffers.Binary;
using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using DEngine.Core.StateMachine.Access;
using DEngine.Protocol.Access;

namespace DEngine.Network.Access;

/// <summary>
/// An authentication token, which consists of a signature, the expiry in Unix milliseconds, and the user's name, encoded in base64url. The key of its
/// HMAC-SHA-256 is the user's salted password hash followed by one of the <see cref="TokenKeys"/>. Every node has both, and a backup has only the hash.
/// Changing the password invalidates a token, and so does turning authentication off.
/// </summary>
internal sealed class LoginToken
{
    private const int NameOffset = HMACSHA256.HashSizeInBytes + sizeof(long);
    private const string Scheme = "Bearer ";

    private readonly byte[] _bytes;

    /// <summary>Whether the token was accepted without a key. A stream that is open then continues when the cluster begins to require one.</summary>
    private volatile bool _needsNoKey;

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
        Sign(bytes, user, state, state.TokenKeys?.Current).CopyTo(bytes, 0);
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

    public bool IsSignedFor(Account user, AccessState state)
    {
        if (user.Password is null || state.TokenKeys is not { } keys) return false;
        foreach (UInt128 key in keys.All)
        {
            if (IsSignedWith(key)) return true;
        }

        return (_needsNoKey || !keys.IsRequired || keys.IsInUse(ToProof(user))) && (_needsNoKey = IsSignedWith(key: null));

        bool IsSignedWith(UInt128? key) =>
            CryptographicOperations.FixedTimeEquals(Sign(_bytes, user, state, key), _bytes.AsSpan(0, HMACSHA256.HashSizeInBytes));
    }

    private static byte[] Sign(byte[] token, Account user, AccessState state, UInt128? key)
    {
        byte[] keyBytes = key is null ? [] : new byte[16];
        if (key is { } given) BinaryPrimitives.WriteUInt128LittleEndian(keyBytes, given);
        byte[] signed = [.. new byte[sizeof(long)], .. token.AsSpan(HMACSHA256.HashSizeInBytes)];
        BinaryPrimitives.WriteInt64LittleEndian(signed, state.EnabledAt);
        return HMACSHA256.HashData((byte[])[.. user.Password!.Hash, .. keyBytes], signed);
    }
}
