using System.Buffers.Binary;

namespace DEngine.Protocol.Access;

/// <summary>A password that has been right, or a token that is in use, by a hash from which neither can be read.</summary>
/// <param name="Login">The index of the entry that set the user's password. The proof is forgotten with that password.</param>
/// <param name="Id">A keyed hash of the password or the token. Its key is the user's salted hash, so it matches nothing after a change of the password.</param>
/// <param name="EndMs">In Unix milliseconds; <see cref="NoEnd"/> for a password.</param>
internal readonly record struct LoginProof(long Login, UInt128 Id, long EndMs)
{
    public const int Bytes = sizeof(long) + 16 + sizeof(long);

    public const long NoEnd = long.MaxValue;

    public static LoginProof Read(ReadOnlySpan<byte> bytes) => new(
        BinaryPrimitives.ReadInt64LittleEndian(bytes), BinaryPrimitives.ReadUInt128LittleEndian(bytes[8..]), BinaryPrimitives.ReadInt64LittleEndian(bytes[24..]));

    public void Write(Span<byte> bytes)
    {
        BinaryPrimitives.WriteInt64LittleEndian(bytes, Login);
        BinaryPrimitives.WriteUInt128LittleEndian(bytes[8..], Id);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[24..], EndMs);
    }
}
