namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// A version together with its value. Callers are given copies, because a caller that kept part of a slab would keep the whole slab in memory.
/// </summary>
/// <param name="Row">The version.</param>
/// <param name="Value">The value, which never changes. It is also empty if the caller asked for keys only.</param>
internal readonly record struct LoadedRow(Row Row, ReadOnlyMemory<byte> Value)
{
    public ulong ComputeDigest() => Row.Facts.Digest(Row.KeyBytes, Value.Span);

    public static KeyValueEntry ToEntry(in Row row, ReadOnlyMemory<byte> value) => row.Facts.ToEntry(Copy(row, ref value).AsMemory(0, row.KeyLength), value);

    public static KeyValueRecord ToRecord(in Row row, ReadOnlyMemory<byte> value) => new(Copy(row, ref value), row.KeyLength, value, row.Facts);

    public KeyValueRecord ToRecord() => ToRecord(Row, Value);

    /// <summary>Copies the key and the value into one array. A large value already has its own array, and is not copied.</summary>
    private static byte[] Copy(in Row row, ref ReadOnlyMemory<byte> value)
    {
        if (value.Length >= SlabValues.LargeBytesMin) return row.KeyBytes.ToArray();
        byte[] bytes = [.. row.KeyBytes, .. value.Span];
        value = bytes.AsMemory(row.KeyLength);
        return bytes;
    }
}
