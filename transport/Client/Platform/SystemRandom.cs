namespace DEngine.Platform;

/// <summary>Random numbers for identities and seeds. <c>RandomNumberGenerator</c> needs OpenSSL on Linux; a new GUID comes from the operating system itself.</summary>
internal static class SystemRandom
{
    public static ulong Next()
    {
        Span<byte> bytes = stackalloc byte[16];
        _ = Guid.NewGuid().TryWriteBytes(bytes);

        // Six bits of a GUID are fixed. Each of them meets a random bit of the other half.
        return BitConverter.ToUInt64(bytes) ^ BitConverter.ToUInt64(bytes[8..]);
    }
}
