using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using DEngine.Connection;
using DEngine.Protocol.Messages;
using DEngine.RemoteSql;

namespace DEngine.Sqlite;

/// <summary>Connects to a database in other processes, and pools the channels. It stays with one node until that one fails. Thread-safe.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no wait handle, and connections may outlive their data source.")]
internal sealed class RemoteDatabase
{
    /// <summary>It is less than what a node gives to one caller.</summary>
    private const int ConnectionsMax = 100;

    /// <summary>A node sends no heartbeats while it verifies a password and catches up with the leader.</summary>
    private static readonly TimeSpan OpenTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan PoolTimeout = TimeSpan.FromSeconds(30);

    private readonly DEngineClientOptions _options;
    private readonly ConnectionOptions _dialing;
    private readonly SemaphoreSlim _slots = new(ConnectionsMax);
    private readonly ConcurrentStack<SqlChannel> _idle = new();
    private int _current;

    public RemoteDatabase(DEngineClientOptions options, string name)
    {
        (_options, Name, _dialing) = (options, name, new ConnectionOptions { Tls = options.LoadTls() });
        Nodes = [.. options.Endpoints.Select(ToAddress).Distinct()];

        static NodeAddress ToAddress(string endpoint) =>
            ConnectionString.ParseEndpoint(endpoint, out NodeAddress address) is { } error ? throw new ArgumentException(error, nameof(options)) : address;
    }

    public string Name { get; }

    public NodeAddress[] Nodes { get; }

    public ReadConsistency Consistency => _options.DefaultConsistency;

    /// <summary>Gets how long a request keeps trying while no node can serve it.</summary>
    public TimeSpan RetryTime => _options.RequestTimeout;

    /// <summary>Gets whether the connections only read, whatever the caller's permissions are.</summary>
    public bool IsReadOnly { get; init; }

    /// <summary>Gets the position of the node that a request tries first.</summary>
    public int Current => Volatile.Read(ref _current);

    /// <summary>Waits until another connection may be opened. It must later call <see cref="Leave"/>.</summary>
    public async ValueTask EnterAsync(bool blocks, CancellationToken cancellationToken)
    {
        if (blocks ? _slots.Wait(PoolTimeout, cancellationToken) : await _slots.WaitAsync(PoolTimeout, cancellationToken).ConfigureAwait(false)) return;
        throw new OverloadedException(
            $"All {ConnectionsMax} connections to the database \"{Name}\" have been in use for {PoolTimeout.TotalSeconds} seconds. Dispose of every connection "
            + "and context, or limit the concurrency.");
    }

    /// <param name="channel">The connection's channel, which has no transaction and no cursor, or null if it has none.</param>
    public void Leave(SqlChannel? channel)
    {
        if (channel is not null) _idle.Push(channel);
        _slots.Release();
    }

    /// <summary>Returns an idle channel to the current node, or null if there is none. One to a node that has failed could hang, and is closed.</summary>
    public SqlChannel? TakeIdle()
    {
        while (_idle.TryPop(out SqlChannel? channel))
        {
            if (channel.Node == Nodes[Current] && !channel.IsClosed) return channel;
            channel.Dispose();
        }

        return null;
    }

    public void CloseIdle()
    {
        while (_idle.TryPop(out SqlChannel? channel)) channel.Dispose();
    }

    /// <summary>Connects to a node and authenticates, and makes that node the current one.</summary>
    /// <exception cref="DEngineException">The node has rejected the caller.</exception>
    /// <inheritdoc cref="SqlChannel.ConnectAsync" path="/exception"/>
    public async ValueTask<SqlChannel> ConnectAsync(NodeAddress node, bool blocks, CancellationToken cancellationToken)
    {
        Task<SqlChannel> connecting = SqlChannel.ConnectAsync(node, _options.ClusterId ?? "", _dialing, cancellationToken);
        SqlChannel channel = blocks ? connecting.GetAwaiter().GetResult() : await connecting.ConfigureAwait(false);
        try
        {
            channel.SilenceTimeout = OpenTimeout;
            var open = new SqlRequest.Open(Name, _options.User ?? "", _options.Password ?? "");
            using (cancellationToken.Register(channel.Dispose))
            {
                if ((await channel.RequestAsync(open, blocks, CancellationToken.None).ConfigureAwait(false)).Failure is { } failure)
                    throw failure.ToEngineException();
            }

            channel.SilenceTimeout = _options.SilenceTimeout;
            Volatile.Write(ref _current, Array.IndexOf(Nodes, node));
            return channel;
        }
        catch
        {
            channel.Dispose();
            throw;
        }
    }

    /// <summary>Makes the next request start with another node, if this one is the current one.</summary>
    public void OnFailed(NodeAddress node)
    {
        int position = Array.IndexOf(Nodes, node);
        Interlocked.CompareExchange(ref _current, (position + 1) % Nodes.Length, position);
        if (Nodes.Length == 1) CloseIdle();
    }
}
