using System.Buffers.Binary;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Storage.Disk;

namespace DEngine.Storage.Backups;

/// <summary>Values in a temporary file, for a store that is built only to be written again, and may not fit into memory. One thread.</summary>
/// <param name="disk">Has the file from the first value until this is disposed of.</param>
internal sealed class ScratchValues(IDisk disk) : IValueStore, IDisposable
{
    private const string Name = "values.scratch";

    private IDiskFile? _file;
    private long _end;

    /// <summary>A record has what <see cref="CheckedValues"/> keeps, and then the value's offset.</summary>
    public ReadOnlyMemory<byte> Keep(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, ulong digest, ReadOnlyMemory<byte> payload)
    {
        Span<byte> offset = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(offset, _end);
        (_file ??= disk.Create(Name)).Write(_end, value);
        _end += value.Length;
        return (byte[])[.. CheckedValues.Instance.Keep(key, value, digest, payload).Span, .. offset];
    }

    public KeyValueRecord Load(KeyValueRecord record)
    {
        byte[] bytes = new byte[record.Key.Length + LengthOf(record)];
        long offset = BinaryPrimitives.ReadInt64LittleEndian(record.Value.Span[^sizeof(long)..]);
        if (_file!.Read(offset, bytes.AsSpan(record.Key.Length)) < LengthOf(record)) throw new IOException($"{Name} has been cut while it was in use.");
        return record.WithStoredValue(bytes);
    }

    public int LengthOf(KeyValueRecord record) => CheckedValues.Instance.LengthOf(record);

    public ulong Release(KeyValueRecord record) => CheckedValues.Instance.Release(record);

    public void Dispose()
    {
        if (_file is null) return;
        _file.Dispose();
        _file = null;
        disk.Delete(Name);
    }
}
