using System.Threading.Channels;

namespace DEngine;

/// <summary>What has happened to the connection of a <see cref="DEngineClient"/>.</summary>
public enum ConnectionChangeKind
{
    /// <summary>The client works with this node from now on.</summary>
    Connected,

    /// <summary>That connection has ended, and the client looks for a node.</summary>
    Disconnected,

    /// <summary>An address could not be used. It is told again only for another reason, or after a connection.</summary>
    Unreachable,

    /// <summary>The node has not accepted the user and password.</summary>
    LoginFailed,
}

/// <summary>For <see cref="DEngineClientOptions.OnConnectionChange"/>.</summary>
/// <param name="Kind">What has happened.</param>
/// <param name="Address">HOST:PORT of the node.</param>
/// <param name="Reason">For people; it has no password.</param>
public sealed record ConnectionChange(ConnectionChangeKind Kind, string Address, string Reason);

/// <summary>Tells the application of changes in their order, on the pool, so that its handler cannot hold up the client. Under the client's gate.</summary>
internal sealed class ConnectionChanges
{
    /// <summary>A handler that falls further behind loses the oldest.</summary>
    private const int WaitingMax = 256;

    private readonly Channel<ConnectionChange> _waiting = Channel.CreateBounded<ConnectionChange>(new BoundedChannelOptions(WaitingMax) { FullMode = BoundedChannelFullMode.DropOldest });
    private readonly Dictionary<string, ConnectionChange> _last = [];

    public ConnectionChanges(Action<ConnectionChange> handler) =>
        ThreadPool.UnsafeQueueUserWorkItem(changes => _ = changes.DeliverAsync(handler), this, preferLocal: false);

    public void Tell(ConnectionChangeKind kind, string address, string reason)
    {
        var change = new ConnectionChange(kind, address, reason);
        if (_last.GetValueOrDefault(address) != change) _waiting.Writer.TryWrite(_last[address] = change);
    }

    public void Close() => _waiting.Writer.TryComplete();

    private async Task DeliverAsync(Action<ConnectionChange> handler)
    {
        await foreach (ConnectionChange change in _waiting.Reader.ReadAllAsync().ConfigureAwait(false))
        {
            try
            {
                handler(change);
            }
            catch (Exception error) when (error is not OutOfMemoryException)
            {
                // No caller waits for it, and the next change must still be told.
            }
        }
    }
}
