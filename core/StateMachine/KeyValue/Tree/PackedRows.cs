using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// The versions of a leaf that are no objects: each is a <see cref="VersionRow"/> and its address, all in one array that never changes. A record takes 130 bytes
/// in two objects, which every full collection visits; its row takes a third of that.
/// </summary>
internal struct PackedRows
{
    /// <summary>So that a full leaf's rows fit 16-bit offsets. Beside a longer key an object costs little.</summary>
    public const int KeyBytesMax = 1024;

    /// <summary>A row's length, which stands before it.</summary>
    private const int HeadBytes = sizeof(ushort);

    private Offsets _offsets;

    /// <summary>Neighbours share it after a split. Null: no row.</summary>
    public byte[]? Block { readonly get; set; }

    /// <summary>By slot, where its row begins; of no meaning for a slot that has a record.</summary>
    [UnscopedRef]
    public Span<ushort> Starts => _offsets;

    /// <summary>Adds a record's row to a block that is being made.</summary>
    public static void Write(ArrayBufferWriter<byte> block, KeyValueRecord record)
    {
        int start = block.WrittenCount;
        block.Write([(byte)0, (byte)0]);
        _ = VersionRow.Write(new FieldWriter(block), record, record.HasLongValue ? record.Digest() : 0).Number(record.Address);
        _ = BitConverter.TryWriteBytes(MemoryMarshal.AsMemory(block.WrittenMemory).Span[start..], (ushort)(block.WrittenCount - start));
    }

    /// <summary>With its length.</summary>
    public readonly ReadOnlySpan<byte> RowAt(int position) => Block.AsSpan(_offsets[position], BitConverter.ToUInt16(Block!, _offsets[position]));

    public readonly ReadOnlySpan<byte> KeyAt(int position)
    {
        ReadOnlySpan<byte> row = Block.AsSpan(_offsets[position] + HeadBytes);
        return row[0] < 0x80 ? row.Slice(1, row[0]) : row.Slice(2, (row[0] & 0x7F) | (row[1] << 7));
    }

    /// <summary>A new object at each call.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public readonly KeyValueRecord Unpack(int position)
    {
        var fields = new FieldReader(Block.AsMemory(_offsets[position] + HeadBytes));
        KeyValueRecord? record = VersionRow.Read(fields);
        Invariant.Holds(record is not null, "a packed version reads as it was written");
        record.Address = fields.Number();
        return record;
    }

    [InlineArray(TreeNode.Capacity)]
    private struct Offsets
    {
        private ushort _first;
    }
}
