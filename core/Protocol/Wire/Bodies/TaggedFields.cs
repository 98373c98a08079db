using System.Buffers.Binary;

namespace DEngine.Protocol.Wire.Bodies;

/// <summary>
/// Reads the extensions at the end of a message, from feature level 0.5 on: any number of <c>[u8 tag][u16 length][bytes]</c>. A reader passes over a tag that
/// it does not know, so a later release can add a field without a new message.
/// </summary>
internal ref struct TaggedFields(ReadOnlySpan<byte> bytes)
{
    public const int HeaderBytes = 1 + sizeof(ushort);

    private ReadOnlySpan<byte> _rest = bytes;

    /// <summary>Whether no bytes are left over. Check it after reading the last field.</summary>
    public readonly bool IsComplete => _rest.IsEmpty;

    public static void Write(ref BodyWriter body, byte tag, scoped ReadOnlySpan<byte> value) =>
        body.Byte(tag).UInt16(checked((ushort)value.Length)).Bytes(value);

    /// <summary>Reads the next field. Returns false at the end, or if the field is truncated.</summary>
    public bool TryNext(out byte tag, out ReadOnlySpan<byte> value)
    {
        tag = 0;
        value = default;
        if (_rest.Length < HeaderBytes) return false;
        int end = HeaderBytes + BinaryPrimitives.ReadUInt16LittleEndian(_rest[1..]);
        if (end > _rest.Length) return false;
        tag = _rest[0];
        value = _rest[HeaderBytes..end];
        _rest = _rest[end..];
        return true;
    }
}
