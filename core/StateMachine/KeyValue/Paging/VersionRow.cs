using System.Buffers.Binary;
using DEngine.Protocol.KeyValue;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>A version as bytes, with its digest in place of a long value: in a page's summary (docs/internals/snapshot-format.md), and in a packed leaf.</summary>
internal static class VersionRow
{
    /// <param name="fields">Gets the row.</param>
    /// <param name="record">A long value need not be in memory.</param>
    /// <param name="digest">The record's; used for a long value only.</param>
    public static FieldWriter Write(FieldWriter fields, KeyValueRecord record, ulong digest)
    {
        fields.Bytes(record.KeyBytes).Numbers(record.ModifyRevision, record.Step, record.Version, record.ModifyRevision - record.CreateRevision, record.Lease, record.ValueLength);
        if (!record.HasLongValue) return fields.Bytes(record.Value.Span);
        Span<byte> word = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(word, digest);
        return fields.Bytes(word);
    }

    /// <returns>Null: it is no row, and the fields are invalid.</returns>
    public static KeyValueRecord? Read(FieldReader fields)
    {
        ReadOnlySpan<byte> key = fields.Bytes().Span;
        (long revision, int step, long version) = (fields.Number(min: 1), (int)fields.Number(0, StoreLimits.PartsMax), fields.Number(min: 0));
        var facts = new RecordFacts(revision - fields.Number(0, revision), revision, version, fields.Number());
        int length = (int)fields.Number(0, int.MaxValue);
        bool isLong = length > KeyValueRecord.ResidentBytesMax;
        ReadOnlySpan<byte> rest = fields.Bytes().Span;
        fields.Require(rest.Length == (isLong ? sizeof(ulong) : length));
        if (!fields.IsValid) return null;
        return isLong ? KeyValueRecord.Evicted(key, length, facts, step, BinaryPrimitives.ReadUInt64LittleEndian(rest))
            : new KeyValueRecord((byte[])[.. key, .. rest], key.Length, facts) { Step = step };
    }
}
