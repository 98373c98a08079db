using DEngine.Storage.Archive;

namespace DEngine.Archive;

/// <summary>
/// Fetches files in parallel before one thread opens them, because a small file in S3 costs a round trip and little else. A file's failure is thrown when that
/// file is opened, so one that the reader does not reach fails nothing.
/// </summary>
/// <param name="archive">Stays the caller's.</param>
/// <param name="order">The files that the reader will open, from any of them on. Other files are read directly.</param>
internal sealed class ReadAheadArchive(IArchive archive, IReadOnlyList<ArchiveFile> order) : IArchive
{
    public const int ThreadsMax = 32;

    /// <summary>More than there are threads, so that one slow answer does not stop the others.</summary>
    private const int FilesMax = 8 * ThreadsMax;

    private readonly Dictionary<string, int> _places =
        order.Index().DistinctBy(static file => file.Item.Name).ToDictionary(static file => file.Item.Name, static file => file.Index);

    private readonly Queue<Fetch> _ahead = new();
    private long _bytesAhead;
    private int _nextPlace;
    private int _opened;

    /// <summary>The fetches that no thread has begun. Its lock also guards the end.</summary>
    private readonly Queue<Fetch> _waiting = new();
    private int _threads;
    private bool _isDisposed;

    public string Location => archive.Location;

    /// <summary>The most that is fetched and not opened yet. A larger file is read directly.</summary>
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

        // The distance grows with what has been read, so a reader that needs few files fetches few in vain.
        int filesMax = Math.Min(FilesMax, 4 * ++_opened);
        for (_nextPlace = Math.Max(_nextPlace, place + 1); _nextPlace < order.Count && _ahead.Count < filesMax && order[_nextPlace].Bytes <= BytesMax - _bytesAhead;)
            Begin(new Fetch(_nextPlace++));
        return fetched is null ? archive.Open(name) : fetched.Content.Task.GetAwaiter().GetResult();
    }

    public IArchiveUpload Create(string name) => throw new NotSupportedException();

    public void Delete(IReadOnlyList<string> names) => throw new NotSupportedException();

    /// <summary>It does not wait for the fetches that are under way, because the archive may hang.</summary>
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

        // Calls block, so the pool's threads would not do.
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
#pragma warning disable CA1031 // The reader gets it.
            catch (Exception failure)
#pragma warning restore CA1031
            {
                fetch.Content.TrySetException(failure);

                // The reader may end before this file, and an application would then be told of an unobserved exception.
                _ = fetch.Content.Task.Exception;
            }
        }
    }

    /// <returns>Null: the reader has ended.</returns>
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
