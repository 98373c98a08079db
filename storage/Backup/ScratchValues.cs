using DEngine.Core.StateMachine.KeyValue;
using DEngine.Storage.Disk;

namespace DEngine.Storage.Backups;

/// <summary>
/// Keeps long values in a temporary file, for a store that is built only to be written out again and may not fit into memory. Not thread-safe.
/// </summary>
/// <param name="disk">The disk that holds the file, from the first value until this object is disposed of.</param>
internal sealed class ScratchValues(IDisk disk) : IValueStore, IDisposable
{
    private const string Name = "values.scratch";

    /// <summary>The file offset of each long value, keyed by its version's digest. Addresses cannot be the key, because a restore reassigns them.</summary>
    private readonly Dictionary<ulong, long> _offsets = [];

    private IDiskFile? _file;
    private long _end;

    public void OnAdded(long address, in NewRow row)
    {
        if (row.ValueLength <= Row.ShortValueBytesMax || !_offsets.TryAdd(row.Digest, _end)) return;
        (_file ??= disk.Create(Name)).Write(_end, row.Value);
        _end += row.ValueLength;
    }

    public ReadOnlyMemory<byte> Load(in Row row)
    {
        if (row.TryGetValue(out ReadOnlyMemory<byte> value)) return value;
        byte[] bytes = new byte[row.ValueLength];
        return _file!.Read(_offsets[row.Digest], bytes) == bytes.Length ? bytes : throw new IOException(
            $"The temporary file {Name} was truncated while it was in use.");
    }

    public void Dispose()
    {
        if (_file is null) return;
        _file.Dispose();
        _file = null;
        disk.Delete(Name);
    }
}
