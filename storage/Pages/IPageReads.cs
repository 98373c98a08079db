using DEngine.Storage.Disk;

namespace DEngine.Storage.Pages;

/// <summary>Reads page files for every thread that reads the store. <see cref="IDisk"/> does not guarantee that it supports such concurrent reads.</summary>
internal interface IPageReads
{
    /// <inheritdoc cref="IDiskFile.Read"/>
    int Read(long page, long offset, Span<byte> bytes);

    /// <summary>
    /// Closes a page's file if it is being kept open. Call it before the file is deleted, because deleting an open file frees no space (D7), or to have the
    /// file reopened.
    /// </summary>
    void Close(long page)
    {
    }
}

/// <summary>Reads pages from any disk on a single thread. It keeps no file open.</summary>
internal sealed class DiskPageReads(IDisk disk) : IPageReads
{
    public int Read(long page, long offset, Span<byte> bytes)
    {
        using IDiskFile file = disk.Open(PageName.Of(page));
        return file.Read(offset, bytes);
    }
}

/// <summary>
/// Reads pages from a real disk, whose files can be opened and read concurrently. It keeps the files open, each in the slot that its page number selects.
/// Thread-safe.
/// </summary>
/// <param name="disk">The disk, which the caller still owns.</param>
/// <param name="openFilesMax">The maximum number of file descriptors to keep open.</param>
internal sealed class SharedPageReads(RealDisk disk, int openFilesMax = SharedPageReads.OpenFilesMin) : IPageReads, IDisposable
{
    /// <summary>The minimum number of file descriptors that a node has for its pages.</summary>
    public const int OpenFilesMin = 16;

    private readonly OpenPage?[] _open = new OpenPage?[openFilesMax];
    private volatile bool _isDisposed;

    /// <exception cref="ObjectDisposedException">The store has been closed.</exception>
    public int Read(long page, long offset, Span<byte> bytes)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        OpenPage? open = Volatile.Read(ref _open[page % _open.Length]);
        if (open?.Number != page || !open.TryUse())
        {
            open = new OpenPage(page, disk.Open(PageName.Of(page)));
            Swap(page, open)?.Release();
        }

        try
        {
            return open.File.Read(offset, bytes);
        }
        finally
        {
            open.Release();
            if (_isDisposed) Close(page);
        }
    }

    public void Close(long page) => Swap(page, null)?.Release();

    public void Dispose()
    {
        _isDisposed = true;
        for (int place = 0; place < _open.Length; place++) Close(place);
    }

#pragma warning disable RS0030 // Readers share the open files.
    private OpenPage? Swap(long page, OpenPage? open) => Interlocked.Exchange(ref _open[page % _open.Length], open);

    /// <summary>A reference-counted file that its last user closes. It starts with two users: its slot, and the reader that opened it.</summary>
    private sealed class OpenPage(long number, IDiskFile file)
    {
        private int _users = 2;

        public long Number => number;

        public IDiskFile File => file;

        /// <returns>False if the file has been closed.</returns>
        public bool TryUse()
        {
            for (int users; (users = Volatile.Read(ref _users)) > 0;)
            {
                if (Interlocked.CompareExchange(ref _users, users + 1, users) == users) return true;
            }

            return false;
        }

        public void Release()
        {
            if (Interlocked.Decrement(ref _users) == 0) file.Dispose();
        }
    }
#pragma warning restore RS0030
}
