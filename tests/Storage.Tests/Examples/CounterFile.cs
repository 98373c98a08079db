using System.Buffers.Binary;
using DEngine.Storage.Disk;

namespace DEngine.Storage.Tests.Examples;

/// <summary>A minimal persistent state for storage/Testing/README.md: a number in a file that is replaced atomically.</summary>
internal sealed class CounterFile
{
    private const string Name = "counter";
    private const string NewName = "counter.new";
    private readonly IDisk _disk;

    public CounterFile(IDisk disk)
    {
        _disk = disk;
        disk.Delete(NewName);
        disk.SyncDirectory();
        if (!disk.Exists(Name)) return;
        using IDiskFile file = disk.Open(Name);
        Span<byte> bytes = stackalloc byte[sizeof(long)];
        file.Read(0, bytes);
        Value = BinaryPrimitives.ReadInt64LittleEndian(bytes);
    }

    public long Value { get; private set; }

    /// <summary>Stores the value, which is durable when the method returns.</summary>
    public void Set(long value)
    {
        using IDiskFile file = _disk.Create(NewName);
        Span<byte> bytes = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, value);
        file.Write(0, bytes);
        file.Sync();
        _disk.Rename(NewName, Name);
        _disk.SyncDirectory();
        Value = value;
    }
}
