using System.Diagnostics.CodeAnalysis;
using DEngine.Connection;
using DEngine.Platform;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Frames;
using DEngine.Store;
using DEngine.Threads;
using DEngine.Tracing;

namespace DEngine;

/// <summary>
/// A client that connects to a DEngine cluster over DEngine's own binary protocol. It keeps a single connection, which can be to any node, and fails over to
/// another when that node fails or has no leader. A pending write is retried in the same session, so it is applied only once.
/// </summary>
/// <remarks>
/// This type is thread-safe. Its calls complete without a thread pool thread, so it is safe to block on them. Continuations run on the thread pool.
/// </remarks>
/// <example>
/// <code>
/// using DEngine;
///
/// // Create one client and share it. It connects in the background and fails over automatically.
/// await using DEngineClient client = DEngineClient.Connect("127.0.0.1:9081,127.0.0.1:9082,127.0.0.1:9083");
///
/// await client.PutAsync("greeting", "hello");
/// KeyValueEntry? entry = await client.GetAsync("greeting");
/// Console.WriteLine(entry?.ValueText);
/// </code>
/// </example>
public sealed partial class DEngineClient : IKeyValueClient, IAsyncDisposable, IDisposable
{
    private readonly KeyValueRequests _requests;
    private readonly ConnectionOptions _transport;
    private readonly EndpointList<MemberEndpoint> _endpoints;
    private readonly MonotonicClock _clock = new();
    private readonly Lock _gate = new();
    private readonly ClientRouter _router;
    private readonly DeferredCompletions _due = new();
    private readonly CancellationTokenSource _disposing = new();
    private readonly ITimer _ticker;
    private readonly Lazy<Task> _closing;
    private readonly ClientMetrics _metrics;
    private readonly ConnectionChanges? _changes;

    /// <summary>The client's options. Only the credentials change, under the lock.</summary>
    private volatile DEngineClientOptions _options;
    private ulong _nextId;
    private bool _isDisposed;
    private Exception? _failure;

    /// <summary>Creates a client and immediately starts connecting in the background. Requests wait for the connection.</summary>
    /// <exception cref="ArgumentException">There is no endpoint, an endpoint is not in the form HOST:PORT, or an option is out of range.</exception>
    /// <exception cref="IOException">A certificate or key file cannot be loaded.</exception>
    public DEngineClient(DEngineClientOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.RequestsMax, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.KeyBytesMax, 1);
        ArgumentOutOfRangeException.ThrowIfNegative(options.ValueBytesMax);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.TxnOperationsMax, StoreLimits.OperationsMax);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(options.TxnOperationsMax, StoreLimits.OperationsCeiling);
        ValidateCredentials(options);
        _options = options with { RequestTimeout = Timeouts.Finite(options.RequestTimeout) };
        _endpoints = new EndpointList<MemberEndpoint>(
            [.. options.Endpoints.Select(given => new MemberEndpoint(default, Parse(given).ToString()))], static (one, other) => one.Address == other.Address);
        if (_endpoints.Count == 0) throw new ArgumentException("At least one endpoint is needed.", nameof(options));
        _requests = new KeyValueRequests(options.KeyBytesMax, options.ValueBytesMax, options.TxnOperationsMax);
        _calls = new StoreCalls(this, _requests.Rules);

        // Accept the largest frame that any node sends, so that everything in the cluster can be read, regardless of this client's write limits.
        _transport = new ConnectionOptions { ClientFrameBytesMax = FrameFormat.PeerFrameBytesMax, Tls = options.LoadTls() };
        var router = new ClientRouterOptions
        {
            Session = new SessionClientOptions { OperationsMax = options.RequestsMax, OperationBytesMax = 256 << 20, WindowMax = 1024 },
            ReadsMax = options.RequestsMax,
            SilenceTimeout = Timeouts.Finite(options.SilenceTimeout),
        };
        var random = new DeterministicRandom(SystemRandom.Next());
        _router = new ClientRouter(_endpoints.Count, router, new RouterPort(this), random);
        _metrics = new ClientMetrics(options.ClusterId ?? _endpoints[0].Address, () => ConnectedNode is not null, CountWaiting);
        _changes = options.OnConnectionChange is { } handler ? new ConnectionChanges(handler) : null;
        _closing = new Lazy<Task>(() => CloseAsync().AsTask());
        _ticker = TimerThread.Shared.CreateTimer(_ => Tick(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _ticker.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Creates a client for the nodes at the specified endpoints, and starts connecting in the background.</summary>
    /// <param name="endpoints">The endpoints. Each is HOST:PORT, or a connection string such as <c>a:9081,b:9081,requestTimeout=2000</c>.</param>
    /// <exception cref="ArgumentException">An endpoint or option is invalid, or there is no endpoint.</exception>
    public static DEngineClient Connect(params string[] endpoints) => new(ConnectionString.Parse(string.Join(',', endpoints)));

    /// <summary>Gets the ID of the node that the client is connected to, or null while it is not connected.</summary>
    public uint? ConnectedNode
    {
        get
        {
            lock (_gate) return _router.Node.IsNone ? null : _router.Node.Value;
        }
    }

    /// <inheritdoc/>
    public ValueTask<long> PutAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default)
    {
        try
        {
            return SubmitAsync(_requests.Put(key.Span, value.Span), static (client, written) => client.ReplyOf(written).Revision, cancellationToken);
        }
        catch (DEngineException error)
        {
            return ValueTask.FromException<long>(error);
        }
    }

    /// <inheritdoc cref="IKeyValueClient.PutAsync(StoreBytes, StoreBytes, PutOptions, CancellationToken)"/>
    public ValueTask<long> PutAsync(StoreBytes key, StoreBytes value, PutOptions? options, CancellationToken cancellationToken = default) =>
        ((IKeyValueClient)this).PutAsync(key, value, options, cancellationToken);

    /// <inheritdoc cref="IKeyValueClient.PutJsonAsync"/>
    [RequiresUnreferencedCode(JsonTypes.NeedsReflection), RequiresDynamicCode(JsonTypes.NeedsReflection)]
    public ValueTask<long> PutJsonAsync<T>(StoreBytes key, T value, PutOptions? options, CancellationToken cancellationToken = default) =>
        PutAsync(key, StoreBytes.Json(value), options, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<ConditionalResult> DeleteAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default)
    {
        try
        {
            return SubmitAsync(_requests.Delete(key.Span), ConditionalResultOf, cancellationToken);
        }
        catch (DEngineException error)
        {
            return ValueTask.FromException<ConditionalResult>(error);
        }
    }

    /// <inheritdoc/>
    public ValueTask<ConditionalResult> CompareAndSwapAsync(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default)
    {
        try
        {
            return SubmitAsync(_requests.CompareAndSwap(key.Span, expected, value.Span), ConditionalResultOf, cancellationToken);
        }
        catch (DEngineException error)
        {
            return ValueTask.FromException<ConditionalResult>(error);
        }
    }

    /// <inheritdoc cref="IKeyValueClient.CompareAndSwapAsync(ReadOnlyMemory{byte}, byte[], ReadOnlyMemory{byte}, CancellationToken)"/>
    public ValueTask<ConditionalResult> CompareAndSwapAsync(
        ReadOnlyMemory<byte> key, byte[]? expected, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        CompareAndSwapAsync(key, expected?.AsMemory(), value, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<KeyValueEntry?> GetAsync(ReadOnlyMemory<byte> key, ReadConsistency? consistency = null, CancellationToken cancellationToken = default) =>
        ReadKeyAsync(key, consistency ?? _options.DefaultConsistency, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<ScanPage> ScanAsync(
        ReadOnlyMemory<byte> prefix,
        ReadOnlyMemory<byte>? after = null,
        int limit = 1000,
        ReadConsistency? consistency = null,
        CancellationToken cancellationToken = default) =>
        ReadPageAsync(prefix, after.GetValueOrDefault(), limit, consistency ?? _options.DefaultConsistency, cancellationToken);

    /// <summary>
    /// Closes the session and the connection. Pending requests fail, and a write that was already sent may have an unknown outcome. Further calls to this
    /// method wait for the first one to complete.
    /// </summary>
    public ValueTask DisposeAsync() => new(_closing.Value);

    /// <summary>
    /// Closes the session and the connection, and blocks until they are closed. Pending requests fail, and a write that was already sent may have an unknown
    /// outcome.
    /// </summary>
    public void Dispose() => _closing.Value.GetAwaiter().GetResult();

    private async Call<KeyValueEntry?> ReadKeyAsync(ReadOnlyMemory<byte> key, ReadConsistency consistency, CancellationToken cancellationToken)
    {
        _requests.CheckKey(key.Span);
        ScanPage page = await ReadAsync(new RemoteRead { Key = key.ToArray(), Consistency = consistency }, cancellationToken);
        return page.Entries.Count == 0 ? null : page.Entries[0];
    }

    private async Call<ScanPage> ReadPageAsync(
        ReadOnlyMemory<byte> prefix, ReadOnlyMemory<byte> after, int limit, ReadConsistency consistency, CancellationToken cancellationToken)
    {
        _requests.CheckScan(prefix.Span, after.Span, limit);
        return await ReadAsync(new RemoteRead { Key = prefix.ToArray(), After = after.ToArray(), Limit = limit, Consistency = consistency }, cancellationToken);
    }

    private async Call<bool> CloseAsync()
    {
        Wire[] open;
        using (Enter())
        {
            _isDisposed = true;
            _changes?.Close();
            FailStreams(Disposed);
            _router.Stop(_clock.Now);
            open = [.. _wires.Values];
        }

        _ticker.Dispose();
        _metrics.Dispose();
        _disposing.Cancel();
        foreach (Wire wire in open) await wire.Ended.Call;
        return true;
    }

    private int CountWaiting()
    {
        lock (_gate) return _writes.Count + _reads.Count;
    }

    private static NodeAddress Parse(string endpoint) => ConnectionString.ParseEndpoint(endpoint ?? "", out NodeAddress address) is { } error
        ? throw new ArgumentException($"{nameof(DEngineClientOptions.Endpoints)}: {error}", nameof(endpoint))
        : address;

    /// <summary>Returns the exception for a write that has no result.</summary>
    private DEngineException ErrorOf(in WriteResult written) => written switch
    {
        { Outcome: OperationOutcome.NoLeader } when _isDisposed => Disposed(),
        { Cause: { } rejection } => rejection.IsNoLeader() ? NotServedError() : rejection.ToException(),
        { Outcome: OperationOutcome.Applied, OtherReply: null } => new InvalidRequestException(
            "The cluster cannot decode this write. Run the same DEngine release on the client and the nodes."),
        _ => new UnknownOutcomeException(
            $"The outcome of the write is unknown: {(_isDisposed ? "the client has been disposed" : "no response was received")}. The write may have been "
            + "applied, or may still be."),
    };

    /// <summary>Returns the exception that says why the client can no longer be used, or null if it can. The caller must hold the lock.</summary>
    private Exception? GetUnusableError() => _isDisposed ? new ObjectDisposedException(GetType().FullName) : _failure is null ? null : Failed(_failure);

    /// <summary>Throws if the client has been disposed of or has failed. The caller must hold the lock.</summary>
    private void ThrowIfUnusable()
    {
        if (GetUnusableError() is { } over) throw over;
    }

    private static NotReadyException Failed(Exception failure) =>
        new($"The client failed with an internal error and can no longer be used: {failure.Message}. Create a new client, and please report this bug.");

    private static NotReadyException Disposed() => new("The client has been disposed of.");

    private IEnumerable<string> Addresses => Enumerable.Range(0, _endpoints.Count).Select(place => _endpoints[place].Address);

    /// <summary>The outcome of the last connection to each endpoint, for error messages. The caller must hold the lock.</summary>
    private string EndpointOutcomes => string.Join("; ", Addresses.Select(address => $"{address}: {_lastOutcomes.GetValueOrDefault(address, "no response")}"));

    private DEngineException NotServedError()
    {
        lock (_gate)
        {
            string reasons = EndpointOutcomes;
            if (_isRejectedByTls)
                return new UnauthenticatedException(
                    "The TLS handshake failed, so the client cannot connect to any node. Nothing was done. "
                    + $"Check the client's CA file, certificate and private key. {reasons}.");
            TimeSpan began = _clock.Now - _options.RequestTimeout;
            string cause = _leaderlessAt > began ? "No leader was found" : _router.Connection == 0 ? "No node could be reached" : "No response was received";
            return new NoLeaderException($"{cause} within {_options.RequestTimeout.TotalSeconds:0.###} s, and nothing was done. {reasons}.");
        }
    }
}
