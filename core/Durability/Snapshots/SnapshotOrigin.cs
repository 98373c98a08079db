using System.Buffers.Binary;
using DEngine.Protocol.Identity;

namespace DEngine.Core.Snapshots;

/// <summary>
/// The bytes of <see cref="SnapshotSection.Origin"/>. A backup's own bytes name the history that begins with it (Z6). A file with the same state and other bytes
/// has to say that name, or nodes that were restored from one backup would refuse each other.
/// </summary>
internal static class SnapshotOrigin
{
    public static byte[] Write(HistoryId history)
    {
        byte[] bytes = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, history.Backup);
        return bytes;
    }

    /// <exception cref="InvalidDataException">Another version wrote it.</exception>
    public static HistoryId Read(ReadOnlySpan<byte> piece) => piece.Length == sizeof(ulong)
        ? new HistoryId(BinaryPrimitives.ReadUInt64LittleEndian(piece), 0, 0)
        : throw new InvalidDataException(
            "The snapshot's origin section, which identifies the backup that it came from, is not 8 bytes long: a different version of DEngine wrote it.");
}
