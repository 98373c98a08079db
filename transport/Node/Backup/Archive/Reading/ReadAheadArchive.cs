using DEngine.Storage.Archive;

namespace DEngine.Archive;

/// <summary>
/// Prefetches files in parallel for a single thread that opens them, because the cost of a small file in S3 is mostly the round trip. A failed fetch throws
/// only when that file is opened, so a file that the reader never reaches causes no error.
/// </summary>
/// <param name="archive">The underlying archive. The caller keeps ownership of it.</param>
/// <param name="order">The files in the order in which the reader will open them, starting at any of them. Other files are read directly.</param>
internal sealed class ReadAheadArchive(IArchive archive, IReadOnlyList<ArchiveFile> order) : IArchive
{
    public const int ThreadsMax = 32;

    /// <summary>The maximum number of files to prefetch. It exceeds the number of threads, so that one slow response does not stall the others.</summary>
    private const int FilesMax = 8 * ThreadsMax;

    private readonly Dictionary<string, int> _places =
        order.Index().DistinctBy(static file => file.Item.Name).ToDictionary(static file => file.Item.Name, static file => file.Index);

    private readonly Queue<Fetch> _ahead = new();
    private long _bytesAhead;
    private int _nextPlace;
    private int _opened;

    /// <summary>The fetches that no thread has started. Its lock also guards <see cref="_isDisposed"/>.</summary>
    private readonly Queue<Fetch> _waiting = new();
    private int _threads;
    private bool _isDisposed;

    public string Location => archive.Location;

    /// <summary>The maximum total size of the files that are prefetched but not yet opened. A larger file is read directly.</summary>
    public long BytesMax { get; init; } = 32 << 20;

    public IEnumerable<ArchiveItem> List(string prefix) => archive.List(prefix);

    public Stream Open(string name)
    {
        if (!_places.TryGetValue(name, out int place)) return archive.Open(name);
        Fetch? fetched = null;
        while (_ahead.TryPeek(out Fetch? first) && first.Place <= place)
        {
            _bytesAhead -= order[_ahead.Dequeue().Place].Bytes;
            if (first.Place == place) fetched = first;
        }

        // The read-ahead distance grows with the number of opened files, so a reader that needs few files wastes few fetches.
        int filesMax = Math.Min(FilesMax, 4 * ++_opened);
        for (_nextPlace = Math.Max(_nextPlace, place + 1); _nextPlace < order.Count
            && _ahead.Count < filesMax && order[_nextPlace].Bytes <= BytesMax - _bytesAhead;)
            Begin(new Fetch(_nextPlace++));
        return fetched is null ? archive.Open(name) : fetched.Content.Task.GetAwaiter().GetResult();
    }

    public IArchiveUpload Create(string name) => throw new NotSupportedException();

    public void Delete(IReadOnlyList<string> names) => throw new NotSupportedException();

    /// <summary>Stops prefetching. It does not wait for fetches in progress, because the archive may hang.</summary>
    public void Dispose()
    {
        lock (_waiting)
        {
            _isDisposed = true;
            Monitor.PulseAll(_waiting);
        }
    }

    private void Begin(Fetch fetch)
    {
        _ahead.Enqueue(fetch);
        _bytesAhead += order[fetch.Place].Bytes;
        lock (_waiting)
        {
            _waiting.Enqueue(fetch);
            Monitor.Pulse(_waiting);
        }

        // Use dedicated threads instead of the thread pool, because the calls block.
        if (_threads >= Math.Min(ThreadsMax, _ahead.Count)) return;
        _threads++;
        new Thread(Work) { Name = "dengine-fetch", IsBackground = true }.Start();
    }

    private void Work()
    {
        while (Take() is { } fetch)
        {
            try
            {
                using Stream source = archive.Open(order[fetch.Place].Name);
                byte[] bytes = new byte[order[fetch.Place].Bytes];
                fetch.Content.SetResult(new MemoryStream(bytes, 0, source.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false), writable: false));
            }
#pragma warning disable CA1031 // The exception is passed on to the reader.
            catch (Exception failure)
#pragma warning restore CA1031
            {
                fetch.Content.TrySetException(failure);

                // Observe the exception. The reader may stop before this file, and the application would then be notified of an unobserved task exception.
                _ = fetch.Content.Task.Exception;
            }
        }
    }

    /// <returns>The next fetch, or null if the reader has finished.</returns>
    private Fetch? Take()
    {
        lock (_waiting)
        {
            while (!_isDisposed && _waiting.Count == 0) Monitor.Wait(_waiting);
            return _isDisposed ? null : _waiting.Dequeue();
        }
    }

    private sealed record Fetch(int Place)
    {
        public TaskCompletionSource<Stream> Content { get; } = new();
    }
}
