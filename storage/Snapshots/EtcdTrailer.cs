namespace DEngine.Storage.Snapshots;

/// <summary>
/// What follows a backup that <c>etcdctl snapshot save</c> has fetched: a mark, zeroes up to a multiple of 512 bytes, and the SHA-256 of all that. etcdctl keeps
/// no file of another length. Readers pass over the hash, because the chunks' checksums cover all that they use.
/// </summary>
internal static class EtcdTrailer
{
    public const int HashBytes = 32;

    private const int BlockBytes = 512;

    private static ReadOnlySpan<byte> Mark => "ETCDTAIL"u8;

    /// <summary>Of the whole trailer, behind a backup of so many bytes.</summary>
    public static int LengthAfter(long backupBytes) => Mark.Length + (int)(-(backupBytes + Mark.Length) & (BlockBytes - 1)) + HashBytes;

    /// <summary>The trailer without its hash.</summary>
    public static byte[] PaddingAfter(long backupBytes)
    {
        byte[] padding = new byte[LengthAfter(backupBytes) - HashBytes];
        Mark.CopyTo(padding);
        return padding;
    }

    public static bool Is(ReadOnlySpan<byte> bytes, long backupBytes) => bytes.Length == LengthAfter(backupBytes) && bytes.StartsWith(PaddingAfter(backupBytes));
}
