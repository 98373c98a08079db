using System.Buffers.Binary;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Wire.Bodies;

/// <summary>
/// The header of an entry in a message, which takes <see cref="Entry.HeaderSize"/> bytes. The payloads of all entries follow the last header.
/// </summary>
internal readonly record struct EntryHeader(LogPosition Position, uint PayloadBytes, uint Kind, EntryStamp Stamp)
{
    private bool IsDatedNoop => (EntryKind)Kind == EntryKind.Noop && PayloadBytes == EntryDate.Bytes && Stamp.Level >= FeatureLevel.Fourth;

    /// <summary>Reads a header. The caller must ensure that <see cref="Entry.HeaderSize"/> bytes are available.</summary>
    public static EntryHeader Read(ReadOnlySpan<byte> bytes) => new(
        new LogPosition(BinaryPrimitives.ReadInt64LittleEndian(bytes), BinaryPrimitives.ReadInt64LittleEndian(bytes[8..])),
        BinaryPrimitives.ReadUInt32LittleEndian(bytes[16..]),
        BinaryPrimitives.ReadUInt32LittleEndian(bytes[20..]),
        new EntryStamp(BinaryPrimitives.ReadUInt64LittleEndian(bytes[24..])));

    /// <summary>Checks that the entries follow <paramref name="previous"/> and each other without gaps, and that their payloads are complete.</summary>
    public static DecodeError Verify(LogPosition previous, long termMax, TimeSpan timeMax, ReadOnlySpan<byte> headers, int payloadBytes)
    {
        LogPosition last = previous;
        TimeSpan time = TimeSpan.Zero;
        long remaining = payloadBytes;
        for (; !headers.IsEmpty; headers = headers[Entry.HeaderSize..])
        {
            EntryHeader header = Read(headers);
            if (header.Stamp.Level.IsNewer) return DecodeError.NewerLevel;
            if (header.Position.Index != last.Index + 1) return DecodeError.EntriesOutOfOrder;
            if (header.Position.Term < Math.Max(last.Term, 1) || header.Position.Term > termMax) return DecodeError.EntriesOutOfOrder;
            if (header.Stamp.Time > timeMax) return DecodeError.InvalidField;
            if (header.Stamp.Time < time) return DecodeError.EntriesOutOfOrder;
            if (header.Kind > byte.MaxValue || !Enum.IsDefined((EntryKind)header.Kind)) return DecodeError.InvalidField;
            if ((EntryKind)header.Kind is EntryKind.Noop or EntryKind.Omitted && header.PayloadBytes != 0 && !header.IsDatedNoop)
                return DecodeError.InvalidField;
            remaining -= header.PayloadBytes;
            if (remaining < 0) return DecodeError.Truncated;
            last = header.Position;
            time = header.Stamp.Time;
        }

        return remaining == 0 ? DecodeError.None : DecodeError.TrailingBytes;
    }
}
