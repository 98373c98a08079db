using System.Buffers;
using System.Numerics;

namespace DEngine.Protocol.KeyValue;

/// <summary>Writes the fields of the store's newer formats. A number is unsigned LEB128 of its 64 bits; bytes have their length in front.</summary>
internal readonly struct FieldWriter(IBufferWriter<byte> output)
{
    private const int NumberBytesMax = 10;

    /// <summary>Returns the number of bytes that <see cref="Number"/> writes for a value.</summary>
    public static int BytesOf(long number) => (BitOperations.Log2((ulong)number) / 7) + 1;

    public FieldWriter Byte(byte value)
    {
        output.GetSpan(1)[0] = value;
        output.Advance(1);
        return this;
    }

    public FieldWriter Number(long value) => Numbers(value);

    public FieldWriter Numbers(params ReadOnlySpan<long> values)
    {
        Span<byte> bytes = output.GetSpan(values.Length * NumberBytesMax);
        int count = 0;
        foreach (long value in values)
        {
            ulong rest = (ulong)value;
            for (; rest >= 0x80; rest >>= 7) bytes[count++] = (byte)(rest | 0x80);
            bytes[count++] = (byte)rest;
        }

        output.Advance(count);
        return this;
    }

    /// <summary>Writes the flags as one byte, with the first flag in the lowest bit.</summary>
    public FieldWriter Flags(params ReadOnlySpan<bool> flags)
    {
        int bits = 0;
        for (int i = 0; i < flags.Length; i++) bits |= flags[i] ? 1 << i : 0;
        return Byte((byte)bits);
    }

    public FieldWriter Bytes(ReadOnlySpan<byte> value)
    {
        Number(value.Length);
        value.CopyTo(output.GetSpan(value.Length));
        output.Advance(value.Length);
        return this;
    }

    public FieldWriter Range(in KeyRange keys) => keys.IsSingleKey ? Byte(0).Bytes(keys.Start.Span) : Byte(1).Bytes(keys.Start.Span).Bytes(keys.End.Span);

    public FieldWriter Options(RangeOptions options) =>
        Flags(options.Descending, options.KeysOnly, options.WithCount, options.CountOnly)
            .Byte((byte)options.OrderBy).Number(options.Limit).Number(options.Revision)
            .Number(options.MinRevision).Number(options.MaxRevision).Number(options.MinCreateRevision).Number(options.MaxCreateRevision);
}
