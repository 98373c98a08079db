using System.Runtime.ExceptionServices;
using DEngine.Storage.Disk;
using FASTER.core;

namespace DEngine.Storage.Faster.Device;

/// <summary>
/// A FASTER device on an <see cref="IDisk"/>, in which every segment is a file. It executes each request synchronously on the calling thread, and invokes the
/// callback before it returns. FASTER allows that, and it ensures that no request is in progress without a caller waiting for it. The device never syncs on its
/// own.
/// </summary>
/// <remarks>
/// The device stores an error, and its owner checks for it after each use of FASTER. FASTER is not notified, because after a failed write it frees no page and
/// waits for one forever, and it does not report a failed read to every caller. A failed read returns zeros. So does a read past the end of a file, because
/// FASTER reads entire sectors. Several threads may read and write concurrently if the disk's files allow it, as those of a <see cref="RealDisk"/> do.
/// </remarks>
/// <param name="disk">The disk that holds the files. The caller still owns it.</param>
/// <param name="prefix">The prefix of the file names.</param>
/// <param name="firstSegment">The first segment. No earlier segment exists.</param>
/// <param name="removal">Determines when a file is deleted.</param>
internal sealed class DiskDevice(IDisk disk, string prefix, int firstSegment, DeviceRemoval removal)
    : StorageDeviceBase(prefix, SectorBytes, Devices.CAPACITY_UNSPECIFIED)
{
    /// <summary>The smallest unit that FASTER writes. It may write a sector again, with more data after the existing data.</summary>
    public const uint SectorBytes = 512;

    private readonly Lock _gate = new();
    private readonly Dictionary<int, IDiskFile> _files = [];
    private readonly HashSet<int> _unsynced = [];
    private int _firstSegment = firstSegment;
    private bool _isDirectoryUnsynced;
    private volatile Exception? _failure;
    private volatile bool _isClosed;

    /// <summary>Rethrows the first error, if there was one.</summary>
    public void ThrowIfFailed()
    {
        if (_failure is { } failure) ExceptionDispatchInfo.Throw(failure);
    }

    /// <summary>Makes everything written durable, the names of files included.</summary>
    /// <exception cref="IOException">The device failed.</exception>
    public void Sync()
    {
        foreach (int segment in _unsynced.Order()) _files[segment].Sync();
        _unsynced.Clear();
        if (!_isDirectoryUnsynced) return;
        disk.SyncDirectory();
        _isDirectoryUnsynced = false;
    }

    /// <summary>Deletes the files of all segments before the given one. Call it only when the record that they are no longer needed is durable.</summary>
    public void DeleteBefore(int segment)
    {
        for (; _firstSegment < segment; _firstSegment++) Delete(_firstSegment);
    }

    /// <summary>Stops all reads and writes, and the recording of errors. Requests that FASTER makes while it shuts down are completed without effect.</summary>
    public void Close() => _isClosed = true;

    public override unsafe void WriteAsync(
        IntPtr sourceAddress, int segmentId, ulong destinationAddress, uint numBytesToWrite, DeviceIOCompletionCallback callback, object context)
    {
        Guard(() =>
        {
            IDiskFile file = OpenOrCreate(segmentId);
            file.Write((long)destinationAddress, new ReadOnlySpan<byte>((void*)sourceAddress, (int)numBytesToWrite));
        });
        callback(0, numBytesToWrite, context);
    }

    public override unsafe void ReadAsync(
        int segmentId, ulong sourceAddress, IntPtr destinationAddress, uint readLength, DeviceIOCompletionCallback callback, object context)
    {
        int count = 0;
        Guard(() => count = OpenToRead(segmentId)?.Read((long)sourceAddress, new Span<byte>((void*)destinationAddress, (int)readLength)) ?? 0);
        new Span<byte>((void*)destinationAddress, (int)readLength)[count..].Clear();
        callback(0, readLength, context);
    }

    /// <summary>Called when FASTER has released a segment, which no thread reads any longer.</summary>
    public override void RemoveSegmentAsync(int segment, AsyncCallback callback, IAsyncResult result)
    {
        if (removal == DeviceRemoval.WhenAsked) Guard(() => Delete(segment));
        callback(result);
    }

    /// <summary>Returns the segment size. FASTER asks in order to grow a store on other media, and nothing here needs the real size.</summary>
    public override long GetFileSize(int segment) => SegmentSize;

    public override void Dispose()
    {
        Close();
        lock (_gate)
        {
            foreach (IDiskFile file in _files.Values) file.Dispose();
            _files.Clear();
        }
    }

    private void Guard(Action action)
    {
        if (_isClosed || _failure is not null) return;
        try
        {
            action();
        }
        catch (Exception error)
        {
            // No exception may unwind through FASTER, which would be left in an inconsistent state. That includes the exception that ends a simulated process.
            _failure = error;
        }
    }

    private IDiskFile OpenOrCreate(int segment)
    {
        lock (_gate)
        {
            _unsynced.Add(segment);
            if (Find(segment) is { } file) return file;
            file = disk.Create(DeviceFile.Of(FileName, segment));
            _isDirectoryUnsynced = true;
            _files.Add(segment, file);
            return file;
        }
    }

    private IDiskFile? OpenToRead(int segment)
    {
        lock (_gate) return Find(segment);
    }

    private IDiskFile? Find(int segment)
    {
        if (_files.TryGetValue(segment, out IDiskFile? file)) return file;
        string name = DeviceFile.Of(FileName, segment);
        if (!disk.Exists(name)) return null;
        file = disk.Open(name);
        _files.Add(segment, file);
        return file;
    }

    private void Delete(int segment)
    {
        lock (_gate)
        {
            if (_files.Remove(segment, out IDiskFile? file)) file.Dispose();
            _unsynced.Remove(segment);
        }
        disk.Delete(DeviceFile.Of(FileName, segment));
    }
}

/// <summary>Determines when a segment's file is deleted.</summary>
internal enum DeviceRemoval
{
    /// <summary>The file is deleted when FASTER asks for it, because nothing has to outlive the process.</summary>
    WhenAsked,

    /// <summary>The owner deletes the file with <see cref="DiskDevice.DeleteBefore"/>, once it has durably recorded that the file is not needed.</summary>
    ByOwner,
}
