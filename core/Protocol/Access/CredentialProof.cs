using System.Buffers.Binary;

namespace DEngine.Protocol.Access;

/// <summary>Identifies a verified password, or a token that is in use, by a hash from which neither can be recovered.</summary>
/// <param name="LoginId">The index of the entry that set the user's password. The proof is discarded when that password changes.</param>
/// <param name="Id">
/// A keyed hash of the password or the token. The key is the user's salted password hash, so the proof matches nothing after the password changes.
/// </param>
/// <param name="EndMs">The expiry time in Unix milliseconds, or <see cref="NoEnd"/> for a password.</param>
internal readonly record struct CredentialProof(long LoginId, UInt128 Id, long EndMs)
{
    public const int Bytes = sizeof(long) + 16 + sizeof(long);

    public const long NoEnd = long.MaxValue;

    public static CredentialProof Read(ReadOnlySpan<byte> bytes) => new(
        BinaryPrimitives.ReadInt64LittleEndian(bytes), BinaryPrimitives.ReadUInt128LittleEndian(bytes[8..]),
        BinaryPrimitives.ReadInt64LittleEndian(bytes[24..]));

    public void Write(Span<byte> bytes)
    {
        BinaryPrimitives.WriteInt64LittleEndian(bytes, LoginId);
        BinaryPrimitives.WriteUInt128LittleEndian(bytes[8..], Id);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[24..], EndMs);
    }
}
