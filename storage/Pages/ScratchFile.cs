using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;

namespace DEngine.Storage.Pages;

/// <summary>Files that no start reads, so that what lies where, and its checksum, is known in memory only.</summary>
internal static class ScratchFile
{
    /// <returns>Null: the bytes are gone or damaged.</returns>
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
