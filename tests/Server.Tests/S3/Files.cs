using DEngine.Archive;
using DEngine.S3;
using DEngine.Storage.Archive;

namespace DEngine.Server.Tests.S3;

/// <summary>Helpers that read and write complete files in an archive.</summary>
internal static class Files
{
    /// <summary>A long inactivity timeout, so that tests that are not about it pass on a busy machine.</summary>
    public static readonly S3Limits LongTimeoutLimits = new() { InactivityTimeout = Waiting.Limit };

    public static S3Archive OpenS3(string location, S3Limits? limits = null) => new(S3Address.Read(location, out _)!, limits ?? LongTimeoutLimits);

    public static byte[] Random(int length)
    {
        byte[] bytes = new byte[length];
        new Random(length).NextBytes(bytes);
        return bytes;
    }

    public static void Write(this IArchive archive, string name, byte[] bytes)
    {
        const int PieceBytes = 700_001;
        using IArchiveUpload upload = archive.Create(name);
        for (int at = 0; at < bytes.Length; at += PieceBytes) upload.Write(bytes.AsMemory(at, Math.Min(PieceBytes, bytes.Length - at)));
        upload.Complete();
    }

    public static byte[] Read(this IArchive archive, string name)
    {
        using Stream source = archive.Open(name);
        using MemoryStream copy = new();
        source.CopyTo(copy);
        return copy.ToArray();
    }

    public static string[] Names(this IArchive archive, string prefix = "") =>
        [.. archive.List(prefix).Select(static item => item.Name).Order(StringComparer.Ordinal)];
}
