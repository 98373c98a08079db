using System.Threading.Channels;

namespace DEngine.Engine;

/// <summary>
/// Streams the current value, and then its changes, to any number of watchers. A watcher that falls behind misses older changes, but never the newest.
/// </summary>
internal sealed class ChangeFeed<T>(T? first) : IAsyncEnumerable<T>
    where T : class
{
    private const int ChangesWaitingMax = 64;

    private readonly Lock _gate = new();
    private readonly List<Channel<T>> _watchers = [];
    private volatile T? _current = first;
    private bool _isClosed;

    /// <summary>The current value, or null if there is none.</summary>
    public T? Current => _current;

    /// <param name="value">The new value. It is ignored if the feed is closed.</param>
    /// <param name="isSame">Returns true if a change from its first argument to its second need not be reported to watchers.</param>
    /// <param name="isLast">Whether to close the feed after this value.</param>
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
