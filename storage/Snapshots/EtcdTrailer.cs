namespace DEngine.Storage.Snapshots;

/// <summary>
/// The trailer that follows a backup fetched by <c>etcdctl snapshot save</c>: a marker, zero padding up to a multiple of 512 bytes, and the SHA-256 of
/// everything before it. etcdctl rejects a file of any other length. Readers skip the hash, because the chunk checksums cover everything that they use.
/// </summary>
internal static class EtcdTrailer
{
    public const int HashBytes = 32;

    private const int BlockBytes = 512;

    private static ReadOnlySpan<byte> Mark => "ETCDTAIL"u8;

    /// <summary>Returns the length of the whole trailer for a backup of the given size.</summary>
    public static int LengthAfter(long backupBytes) => Mark.Length + (int)(-(backupBytes + Mark.Length) & (BlockBytes - 1)) + HashBytes;

    /// <summary>Returns the trailer without its hash.</summary>
    public static byte[] PaddingAfter(long backupBytes)
    {
        byte[] padding = new byte[LengthAfter(backupBytes) - HashBytes];
        Mark.CopyTo(padding);
        return padding;
    }

    public static bool Is(ReadOnlySpan<byte> bytes, long backupBytes) =>
        bytes.Length == LengthAfter(backupBytes) && bytes.StartsWith(PaddingAfter(backupBytes));
}
