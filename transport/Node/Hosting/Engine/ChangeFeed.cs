using System.Threading.Channels;

namespace DEngine.Engine;

/// <summary>The present value, then its changes, for any number of watchers. One that does not keep up misses older changes, never the newest.</summary>
internal sealed class ChangeFeed<T>(T? first) : IAsyncEnumerable<T>
    where T : class
{
    private const int ChangesWaitingMax = 64;

    private readonly Lock _gate = new();
    private readonly List<Channel<T>> _watchers = [];
    private volatile T? _current = first;
    private bool _isClosed;

    /// <summary>Null: there is no value yet.</summary>
    public T? Current => _current;

    /// <param name="value">The value from now on, unless the feed is closed.</param>
    /// <param name="isSame">Whether watchers need not hear of a change from the first value to the second.</param>
    /// <param name="isLast">Closes the feed.</param>
    public void Set(T? value, Func<T, T, bool> isSame, bool isLast = false)
    {
        lock (_gate)
        {
            if (_isClosed) return;
            bool isNews = value is not null && (_current is null || !isSame(_current, value));
            (_current, _isClosed) = (value, isLast);
            foreach (Channel<T> watcher in _watchers)
            {
                if (isNews) watcher.Writer.TryWrite(value!);
                if (isLast) watcher.Writer.TryComplete();
            }
        }
    }

    public async IAsyncEnumerator<T> GetAsyncEnumerator(CancellationToken cancellationToken = default)
    {
        Channel<T> channel = Channel.CreateBounded<T>(new BoundedChannelOptions(ChangesWaitingMax) { FullMode = BoundedChannelFullMode.DropOldest });
        lock (_gate)
        {
            if (_current is { } current) channel.Writer.TryWrite(current);
            if (_isClosed) channel.Writer.Complete();
            else _watchers.Add(channel);
        }

        try
        {
            await foreach (T change in channel.Reader.ReadAllAsync(cancellationToken).ConfigureAwait(false)) yield return change;
        }
        finally
        {
            lock (_gate) _watchers.Remove(channel);
        }
    }
}
