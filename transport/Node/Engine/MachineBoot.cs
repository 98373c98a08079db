using System.Buffers.Binary;
using DEngine.Platform;

namespace DEngine.Engine;

/// <summary>
/// Identifies the current boot of the machine. Data that has been handed to the operating system survives the end of the process, but not the end of the boot.
/// </summary>
internal static class MachineBoot
{
    private const string LinuxBootIdPath = "/proc/sys/kernel/random/boot_id";

    /// <summary>
    /// The boot ID that Linux provides. On other systems, every process gets its own random ID. An unclean shutdown then counts as a power loss, which costs a
    /// recovery but never loses an entry.
    /// </summary>
    public static long Id { get; } = Read();

    private static long Read()
    {
        Span<byte> bytes = stackalloc byte[16];
        if (!File.Exists(LinuxBootIdPath) || !Guid.TryParse(File.ReadAllText(LinuxBootIdPath), out Guid boot) || !boot.TryWriteBytes(bytes))
            BinaryPrimitives.WriteUInt64LittleEndian(bytes, SystemRandom.Next());

        // 0 is reserved for "no boot ID".
        return Math.Max(1, BinaryPrimitives.ReadInt64LittleEndian(bytes) & long.MaxValue);
    }
}
