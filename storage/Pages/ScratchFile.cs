using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;

namespace DEngine.Storage.Pages;

/// <summary>Reads scratch files. Startup never reads these files, so the offsets and checksums of their content are kept only in memory.</summary>
internal static class ScratchFile
{
    /// <returns>The bytes, or null if they are missing, unreadable or corrupted.</returns>
    public static byte[]? TryRead(IDisk disk, string name, long offset, int length, uint checksum)
    {
        try
        {
            using IDiskFile file = disk.Open(name);
            byte[] bytes = new byte[length];
            return file.Read(offset, bytes) == length && Crc32C.Compute(bytes) == checksum ? bytes : null;
        }
        catch (IOException)
        {
            return null;
        }
    }
}
