using FASTER.core;

namespace DEngine.Storage.Faster.KeyValue;

/// <summary>Identifies one part of a value.</summary>
/// <param name="Number">The value's number in its volume.</param>
/// <param name="Part">The zero-based number of the part.</param>
internal readonly record struct ValueKey(long Number, long Part);

/// <summary>How FASTER compares <see cref="ValueKey"/>s.</summary>
internal sealed class ValueKeyComparer : IFasterEqualityComparer<ValueKey>
{
    public bool Equals(ref ValueKey k1, ref ValueKey k2) => k1 == k2;

    public long GetHashCode64(ref ValueKey k) => Utility.GetHashCode(k.Number) ^ (k.Part * 0x1E3779B97F4A7C15);
}

/// <summary>FASTER's callbacks for values, which are written once, read and deleted, but never changed.</summary>
internal sealed class ValueFunctions : FunctionsBase<ValueKey, SpanByte, SpanByte, ValueBytes, Empty>
{
    public override bool SingleWriter(
        ref ValueKey key, ref SpanByte input, ref SpanByte src, ref SpanByte dst, ref ValueBytes output, ref UpsertInfo upsertInfo, WriteReason reason) =>
        src.TryCopyTo(ref dst);

    public override bool ConcurrentWriter(
        ref ValueKey key, ref SpanByte input, ref SpanByte src, ref SpanByte dst, ref ValueBytes output, ref UpsertInfo upsertInfo) =>
        src.Length == dst.Length && src.TryCopyTo(ref dst);

    public override bool SingleReader(ref ValueKey key, ref SpanByte input, ref SpanByte value, ref ValueBytes dst, ref ReadInfo readInfo)
    {
        dst.Length = value.AsReadOnlySpan().TryCopyTo(dst.Buffer) ? value.Length : -1;
        return true;
    }

    public override bool ConcurrentReader(ref ValueKey key, ref SpanByte input, ref SpanByte value, ref ValueBytes dst, ref ReadInfo readInfo) =>
        SingleReader(ref key, ref input, ref value, ref dst, ref readInfo);
}

/// <summary>The destination for the bytes of a record that FASTER reads.</summary>
internal struct ValueBytes
{
    public byte[]? Buffer;

    /// <summary>The number of bytes, or a negative number if they do not fit.</summary>
    public int Length;
}
