namespace DEngine.Platform;

/// <summary>
/// Random numbers for identities and seeds. They are derived from new GUIDs, which come from the operating system, because <c>RandomNumberGenerator</c> needs
/// OpenSSL on Linux.
/// </summary>
internal static class SystemRandom
{
    public static ulong Next()
    {
        Span<byte> bytes = stackalloc byte[16];
        _ = Guid.NewGuid().TryWriteBytes(bytes);

        // Six bits of a GUID are fixed. The XOR combines each of them with a random bit from the other half.
        return BitConverter.ToUInt64(bytes) ^ BitConverter.ToUInt64(bytes[8..]);
    }
}
