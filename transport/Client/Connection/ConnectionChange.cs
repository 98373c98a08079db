using System.Threading.Channels;

namespace DEngine;

/// <summary>Specifies how the connection of a <see cref="DEngineClient"/> has changed.</summary>
public enum ConnectionChangeKind
{
    /// <summary>The client has connected to the node, and sends its requests there.</summary>
    Connected,

    /// <summary>The connection to the node has closed, and the client is looking for a node to connect to.</summary>
    Disconnected,

    /// <summary>The client could not connect to an address. This is reported again only if the reason changes, or after a successful connection.</summary>
    Unreachable,

    /// <summary>Authentication failed: the node did not accept the credentials.</summary>
    LoginFailed,
}

/// <summary>Describes a change of a client's connection. It is passed to <see cref="DEngineClientOptions.OnConnectionChange"/>.</summary>
/// <param name="Kind">The kind of change.</param>
/// <param name="Address">The node's address, as HOST:PORT.</param>
/// <param name="Reason">A human-readable reason for the connection change. It never contains a password.</param>
public sealed record ConnectionChange(ConnectionChangeKind Kind, string Address, string Reason);

/// <summary>
/// Notifies the application of connection changes, in order and on the thread pool, so that its handler cannot block the client. Callers must hold the client's
/// lock.
/// </summary>
internal sealed class ConnectionChanges
{
    /// <summary>The maximum number of queued changes. If the handler falls further behind, the oldest are dropped.</summary>
    private const int WaitingMax = 256;

    private readonly Channel<ConnectionChange> _waiting =
        Channel.CreateBounded<ConnectionChange>(new BoundedChannelOptions(WaitingMax) { FullMode = BoundedChannelFullMode.DropOldest });
    private readonly Dictionary<string, ConnectionChange> _last = [];

    public ConnectionChanges(Action<ConnectionChange> handler) =>
        ThreadPool.UnsafeQueueUserWorkItem(changes => _ = changes.DeliverAsync(handler), this, preferLocal: false);

    public void Notify(ConnectionChangeKind kind, string address, string reason)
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
                // No caller waits for the handler, and the next change must still be delivered.
            }
        }
    }
}
