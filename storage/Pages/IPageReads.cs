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

/// <summary>For any thread, on the real disk, whose files can be opened and read side by side. It keeps a few of them open.</summary>
internal sealed class SharedPageReads(RealDisk disk) : IPageReads, IDisposable
{
    private const int OpenFilesMax = 16;

    private readonly OpenPage?[] _open = new OpenPage?[OpenFilesMax];
    private volatile bool _isDisposed;

    /// <exception cref="ObjectDisposedException">The store has been closed.</exception>
    public int Read(long page, long offset, Span<byte> bytes)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);

        // A reader takes the file out of its place while it reads, so that no other closes it.
        OpenPage? open = Swap(page, null);
        try
        {
            if (open?.Number != page)
            {
                open?.File.Dispose();
                open = null;
                open = new OpenPage(page, disk.Open(PageName.Of(page)));
            }

            return open.File.Read(offset, bytes);
        }
        finally
        {
            Swap(page, open)?.File.Dispose();
            if (_isDisposed) Close(page);
        }
    }

    public void Close(long page) => Swap(page, null)?.File.Dispose();

    public void Dispose()
    {
        _isDisposed = true;
        for (int place = 0; place < OpenFilesMax; place++) Close(place);
    }

#pragma warning disable RS0030 // Readers share the open files.
    private OpenPage? Swap(long page, OpenPage? open) => Interlocked.Exchange(ref _open[page % OpenFilesMax], open);
#pragma warning restore RS0030

    private sealed record OpenPage(long Number, IDiskFile File);
}
