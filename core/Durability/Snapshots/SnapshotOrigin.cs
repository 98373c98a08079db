using System.Buffers.Binary;
using DEngine.Protocol.Identity;

namespace DEngine.Core.Snapshots;

/// <summary>
/// Encodes <see cref="SnapshotSection.Origin"/>, which records the backup that a snapshot's state came from. Nodes that were restored from the same
/// backup recognize each other by an id that is derived from the backup's bytes (Z6). A file with the same state but different bytes has to record
/// that id, or those nodes would reject each other.
/// </summary>
internal static class SnapshotOrigin
{
    public static byte[] Write(HistoryId history)
    {
        byte[] bytes = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, history.Backup);
        return bytes;
    }

    /// <exception cref="InvalidDataException">A different version wrote the section.</exception>
    public static HistoryId Read(ReadOnlySpan<byte> piece) => piece.Length == sizeof(ulong)
        ? new HistoryId(BinaryPrimitives.ReadUInt64LittleEndian(piece), 0, 0)
        : throw new InvalidDataException(
            "The snapshot's origin section, which identifies the backup that it came from, is not 8 bytes long: a different version of DEngine wrote it.");
}
