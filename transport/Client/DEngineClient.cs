using System.Diagnostics;
using System.Security.Cryptography;
using DEngine.Connection;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Bodies;
using DEngine.Protocol.Wire.Frames;
using DEngine.Store;
using DEngine.Threads;

namespace DEngine;

/// <summary>
/// A client of a cluster over the native protocol. Keeps one connection, to any node, and goes to another when that one fails or finds no leader; a
/// write that was under way is repeated there in the client's session, and so applied once. Any thread.
/// </summary>
public sealed partial class DEngineClient : IKeyValueClient, IAsyncDisposable, IDisposable
{
    private readonly DEngineClientOptions _options;
    private readonly KeyValueRequests _requests;
    private readonly ConnectionOptions _transport;
    private readonly EndpointList<MemberEndpoint> _endpoints;
    private readonly MonotonicClock _clock = new();
    private readonly Lock _gate = new();
    private readonly ClientRouter _router;
    private readonly Dictionary<ulong, RemoteRead> _reads = [];
    private readonly CancellationTokenSource _disposing = new();
    private readonly SemaphoreSlim _work = new(0, 1);
    private readonly Task _ticking;
    private ulong _nextId;
    private bool _isDisposed;
    private Task? _closing;
    private Exception? _failure;

    /// <summary>Starts connecting at once; requests wait for it.</summary>
    /// <exception cref="ArgumentException">An endpoint is no HOST:PORT, there is none, or an option is out of its range.</exception>
    /// <exception cref="IOException">The file of a certificate or key cannot be used.</exception>
    public DEngineClient(DEngineClientOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.RequestsMax, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.KeyBytesMax, 1);
        ArgumentOutOfRangeException.ThrowIfNegative(options.ValueBytesMax);
        CheckLogin(options);
        _options = options with { RequestTimeout = Timeouts.Finite(options.RequestTimeout) };
        _endpoints = new EndpointList<MemberEndpoint>(
            [.. options.Endpoints.Select(given => new MemberEndpoint(default, Parse(given).ToString()))], static (one, other) => one.Address == other.Address);
        if (_endpoints.Count == 0) throw new ArgumentException("At least one endpoint is needed.", nameof(options));
        _requests = new KeyValueRequests(options.KeyBytesMax, options.ValueBytesMax);
        _calls = new StoreCalls(this, _requests.Rules);

        // As long as any node sends: what a cluster holds can be read, whatever this client may write.
        _transport = new ConnectionOptions { ClientFrameBytesMax = FrameFormat.PeerFrameBytesMax, Tls = options.LoadTls() };
        var router = new ClientRouterOptions
        {
            Session = new SessionClientOptions { OperationsMax = options.RequestsMax, OperationBytesMax = 256 << 20, WindowMax = 1024 },
            ReadsMax = options.RequestsMax,
            SilenceTimeout = Timeouts.Finite(options.SilenceTimeout),
        };
        var random = new DeterministicRandom(BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))));
        _router = new ClientRouter(_endpoints.Count, router, new RouterPort(this), random);
        _ticking = VitalTask.RunAsync(TickAsync, Fail);
    }

    /// <summary>A client of the nodes at these addresses.</summary>
    /// <param name="endpoints">
    /// Each is HOST:PORT, or a connection string such as <c>a:9081,b:9081,requestTimeout=2000</c>.
    /// </param>
    /// <exception cref="ArgumentException">An endpoint or option cannot be read, or there is no endpoint.</exception>
    public static DEngineClient Connect(params string[] endpoints) => new(ConnectionString.Parse(string.Join(',', endpoints)));

    /// <summary>The node that the client is connected to at the moment; null while it is looking for one.</summary>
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
        catch (Exception error) when (error is DEngineException or ObjectDisposedException)
        {
            return ValueTask.FromException<long>(error);
        }
    }

    /// <inheritdoc/>
    public async ValueTask<ConditionalResult> DeleteAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default)
    {
        KeyValueReply reply = await WriteAsync(_requests.Delete(key.Span), cancellationToken).ConfigureAwait(false);
        return new ConditionalResult(reply.Succeeded, reply.Revision);
    }

    /// <inheritdoc/>
    public async ValueTask<ConditionalResult> CompareAndSwapAsync(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default)
    {
        KeyValueReply reply = await WriteAsync(_requests.CompareAndSwap(key.Span, expected, value.Span), cancellationToken).ConfigureAwait(false);
        return new ConditionalResult(reply.Succeeded, reply.Revision);
    }

    /// <inheritdoc cref="IKeyValueClient.CompareAndSwapAsync(ReadOnlyMemory{byte}, byte[], ReadOnlyMemory{byte}, CancellationToken)"/>
    public ValueTask<ConditionalResult> CompareAndSwapAsync(
        ReadOnlyMemory<byte> key, byte[]? expected, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        CompareAndSwapAsync(key, expected?.AsMemory(), value, cancellationToken);

    /// <inheritdoc/>
    public async ValueTask<KeyValueEntry?> GetAsync(
        ReadOnlyMemory<byte> key, ReadConsistency? consistency = null, CancellationToken cancellationToken = default)
    {
        _requests.CheckKey(key.Span);
        var read = new RemoteRead { Key = key.ToArray(), Consistency = consistency ?? _options.DefaultConsistency };
        ScanPage page = await ReadAsync(read, _options.RequestTimeout, cancellationToken).ConfigureAwait(false);
        return page.Entries.Count == 0 ? null : page.Entries[0];
    }

    /// <inheritdoc/>
    public async ValueTask<ScanPage> ScanAsync(
        ReadOnlyMemory<byte> prefix,
        ReadOnlyMemory<byte>? after = null,
        int limit = 1000,
        ReadConsistency? consistency = null,
        CancellationToken cancellationToken = default)
    {
        _requests.CheckScan(prefix.Span, after.GetValueOrDefault().Span, limit);
        var read = new RemoteRead
        {
            Key = prefix.ToArray(),
            After = after.GetValueOrDefault().ToArray(),
            Limit = limit,
            Consistency = consistency ?? _options.DefaultConsistency,
        };
        return await ReadAsync(read, _options.RequestTimeout, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Closes the session and the connection; what waits ends as it stands. Later calls wait for the first.</summary>
    public async ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            _isDisposed = true;
            FailStreams(Disposed);
            _router.Stop(_clock.Now);
            _closing ??= Task.Run(CloseAsync);
        }

        await _closing.ConfigureAwait(false);
    }

    /// <summary>The same as <see cref="DisposeAsync"/>, and blocks until it is done.</summary>
    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    private async Task CloseAsync()
    {
        await _disposing.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(_ticking, _probing ?? Task.CompletedTask).ConfigureAwait(false);
        await Task.WhenAll(OpenWires()).ConfigureAwait(false);
        _disposing.Dispose();
        _work.Dispose();
    }

    private static NodeAddress Parse(string endpoint) => ConnectionString.ParseEndpoint(endpoint ?? "", out NodeAddress address) is { } mistake
        ? throw new ArgumentException($"{nameof(DEngineClientOptions.Endpoints)}: {mistake}", nameof(endpoint))
        : address;

    private Exception ErrorOf(OperationOutcome outcome) => outcome switch
    {
        OperationOutcome.Applied or OperationOutcome.Malformed =>
            new InvalidRequestException("The cluster does not take this write: its key or value is beyond the cluster's limits, or the cluster has no key-value store."),
        OperationOutcome.NoLeader => _isDisposed ? Disposed() : NotServed(),
        OperationOutcome.Overloaded => new OverloadedException("Too many writes are waiting in the cluster, or in this client."),
        OperationOutcome.StorageFull => new StorageFullException(StorageFullException.WhatToDo),
        OperationOutcome.Unknown => new UnknownOutcomeException(
            $"{(_isDisposed ? "The client has been disposed of" : "No answer came")}: the write may have happened, or may still."),
        _ => new InvariantViolationException($"unknown outcome {outcome}"),
    };

    private async ValueTask<ScanPage> ReadOnceAsync(RemoteRead read, TimeSpan timeout, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        lock (_gate)
        {
            ThrowIfOver();
            read.Id = ++_nextId;
            TimeSpan now = _clock.Now;
            _reads.Add(read.Id, read);
            _router.Read(read.Id, read.Consistency, now + timeout, now);
        }

        Wake();
        try
        {
            return await read.Result.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            lock (_gate)
            {
                _reads.Remove(read.Id);
                _router.Forget(read.Id);
            }
        }
    }

    /// <summary>Under the gate.</summary>
    private void ThrowIfOver()
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        if (_failure is not null) throw Failed(_failure);
    }

    private static NotReadyException Failed(Exception failure) =>
        new($"The client has failed by a mistake in it, and is of no more use: {failure.Message}. Make another one, and please report this.");

    private static NotReadyException Disposed() => new("The client has been disposed of.");

    private IEnumerable<string> Addresses => Enumerable.Range(0, _endpoints.Count).Select(place => _endpoints[place].Address);

    private DEngineException NotServed()
    {
        lock (_gate)
        {
            string reasons = string.Join("; ", Addresses.Select(address => $"{address}: {_lastWords.GetValueOrDefault(address, "no answer")}"));
            return _isRefusedByTls
                ? new UnauthenticatedException($"Nothing was done: TLS lets this client reach no node. Check its authority, certificate and key. {reasons}.")
                : new NoLeaderException($"No leader was found within {_options.RequestTimeout.TotalSeconds:0.#} s, and nothing was done. {reasons}.");
        }
    }

    /// <summary>What a read asks for.</summary>
    private sealed class RemoteRead
    {
        public ulong Id { get; set; }

        /// <summary>The key, or a scan's prefix; a copy, because the caller may use its buffer again.</summary>
        public ReadOnlyMemory<byte> Key { get; init; }

        public ReadOnlyMemory<byte> After { get; init; }

        /// <summary>Of a scan; 0 for a get.</summary>
        public int Limit { get; init; }

        /// <summary>An encoded <see cref="StoreQuery"/>; empty for a get or a scan.</summary>
        public ReadOnlyMemory<byte> Query { get; init; }

        /// <summary>Of a query, once <see cref="Result"/> is there.</summary>
        public StoreAnswer? Answer { get; set; }

        public ReadConsistency Consistency { get; init; }

        public Activity? Span { get; set; }

        public RequestSummary Summary =>
            !Query.IsEmpty ? RequestSummary.Of(StoreCodec.TryReadQuery(Query)) : Limit > 0 ? new("scan", KeyRange.Prefix(Key)) : new("get", KeyRange.Key(Key));

        public TaskCompletionSource<ScanPage> Result { get; set; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
