using DEngine.Core.StateMachine.KeyValue;
using DEngine.Storage.Disk;

namespace DEngine.Storage.Backups;

/// <summary>Long values in a temporary file, for a store that is built only to be written again, and may not fit into memory. One thread.</summary>
/// <param name="disk">Has the file from the first value until this is disposed of.</param>
internal sealed class ScratchValues(IDisk disk) : IValueStore, IDisposable
{
    private const string Name = "values.scratch";

    /// <summary>Where a long value begins in the file, by its version's digest. Addresses would not do, for a restore gives them anew.</summary>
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
