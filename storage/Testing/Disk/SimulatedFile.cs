using DEngine.Storage.Disk;

namespace DEngine.Testing.Disk;

/// <summary>A file handle that belongs to one simulated process, and becomes invalid when that process ends.</summary>
internal sealed class SimulatedFile(SimulatedDisk disk, SimulatedInode inode, long incarnation) : IDiskFile
{
    private bool _closed;

    public long Length
    {
        get
        {
            Check();
            return inode.Length;
        }
    }

    public int Read(long offset, Span<byte> buffer)
    {
        Check();
        return disk.Read(inode, offset, buffer);
    }

    public void Write(long offset, ReadOnlySpan<byte> bytes)
    {
        Check();
        disk.Write(inode, offset, bytes);
    }

    public void SetLength(long length)
    {
        Check();
        disk.SetLength(inode, length);
    }

    public void Sync()
    {
        Check();
        disk.Sync(inode);
    }

    public void Dispose()
    {
        if (!_closed && disk.Life == incarnation) disk.Close(inode);
        _closed = true;
    }

    private void Check()
    {
        ObjectDisposedException.ThrowIf(_closed, this);
        if (disk.Life != incarnation) throw new SimulatedCrashException($"{inode.Name} was opened by a simulated process that has since crashed.");
    }
}
