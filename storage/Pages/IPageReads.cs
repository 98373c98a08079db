using DEngine.Storage.Disk;

namespace DEngine.Storage.Pages;

/// <summary>Reads the files of pages for every thread that reads the store, which <see cref="IDisk"/> does not promise to allow.</summary>
internal interface IPageReads
{
    /// <inheritdoc cref="IDiskFile.Read"/>
    int Read(long page, long offset, Span<byte> bytes);

    /// <summary>The file is not kept open: it is to be deleted, which frees no room while it is open (D7), or is to be opened anew.</summary>
    void Close(long page)
    {
    }
}

/// <summary>For one thread, on any disk. It keeps no file open.</summary>
internal sealed class DiskPageReads(IDisk disk) : IPageReads
{
    public int Read(long page, long offset, Span<byte> bytes)
    {
        using IDiskFile file = disk.Open(PageName.Of(page));
        return file.Read(offset, bytes);
    }
}

/// <summary>For any thread, on the real disk, whose files can be opened and read side by side. It keeps them open, each in the place that its number gives.</summary>
/// <param name="disk">Stays the caller's.</param>
/// <param name="openFilesMax">So many descriptors it may keep.</param>
internal sealed class SharedPageReads(RealDisk disk, int openFilesMax = SharedPageReads.OpenFilesMin) : IPageReads, IDisposable
{
    /// <summary>Every node has so many descriptors for its pages.</summary>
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

    /// <summary>A file that its last user closes. It begins with two users: its place, and the reader that has opened it.</summary>
    private sealed class OpenPage(long number, IDiskFile file)
    {
        private int _users = 2;

        public long Number => number;

        public IDiskFile File => file;

        /// <returns>False: it has been closed.</returns>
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
