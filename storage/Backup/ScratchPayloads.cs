using System.Buffers.Binary;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;

namespace DEngine.Storage.Backups;

/// <summary>
/// Keeps the commands of a log in a temporary file while the log is read. The log may not fit into memory, and entries cannot be applied as they are read,
/// because a later record may truncate them. Other entries stay in memory: they are short, and startup reads the membership from them. Not thread-safe.
/// </summary>
/// <param name="disk">The disk that holds the file, from the first command until this object is disposed of.</param>
internal sealed class ScratchPayloads(IDisk disk) : IDisposable
{
    private const string Name = "payloads.scratch";

    /// <summary>A reference is the payload's offset, length and checksum.</summary>
    private const int LengthAt = 8, ChecksumAt = 12, ReferenceBytes = 16;

    private IDiskFile? _file;
    private long _end;

    /// <summary>
    /// Stores an entry's command in the file, and returns the entry with a reference in its place. A log must do this for all of its entries or for none.
    /// </summary>
    public Entry Keep(Entry entry)
    {
        if (entry.Kind != EntryKind.Command) return entry;
        ReadOnlySpan<byte> payload = entry.Payload.Span;
        byte[] reference = new byte[ReferenceBytes];
        BinaryPrimitives.WriteInt64LittleEndian(reference, _end);
        BinaryPrimitives.WriteInt32LittleEndian(reference.AsSpan(LengthAt), payload.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(reference.AsSpan(ChecksumAt), Crc32C.Compute(payload));
        (_file ??= disk.Create(Name)).Write(_end, payload);
        _end += payload.Length;
        return entry with { Payload = reference };
    }

    /// <summary>Returns the entry as it was in the log.</summary>
    /// <exception cref="IOException">The file does not contain what was written.</exception>
    public Entry Load(Entry entry)
    {
        if (_file is null || entry.Kind != EntryKind.Command) return entry;
        ReadOnlySpan<byte> reference = entry.Payload.Span;
        byte[] payload = new byte[BinaryPrimitives.ReadInt32LittleEndian(reference[LengthAt..])];
        bool isSound = _file.Read(BinaryPrimitives.ReadInt64LittleEndian(reference), payload) == payload.Length
            && Crc32C.Compute(payload) == BinaryPrimitives.ReadUInt32LittleEndian(reference[ChecksumAt..]);
        return isSound ? entry with { Payload = payload } : throw new IOException(
            $"The temporary file {Name} was corrupted while it was in use. Save to another disk.");
    }

    public void Dispose()
    {
        if (_file is null) return;
        _file.Dispose();
        _file = null;
        disk.Delete(Name);
    }
}
