using System.Diagnostics;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Services;
using DEngine.Protocol.Wire.Bodies;
using DEngine.Store;
using DEngine.Threads;
using DEngine.Tracing;

namespace DEngine;

/// <content>Reads in progress.</content>
public sealed partial class DEngineClient
{
    private readonly Dictionary<ulong, ReadAttempt> _reads = [];

    private Call<ScanPage> ReadAsync(RemoteRead read, CancellationToken cancellationToken) => _metrics.IsEnabled
        ? _metrics.Time(read.Summary.Operation, Stopwatch.GetTimestamp(), ReadUntimedAsync(read, cancellationToken))
        : ReadUntimedAsync(read, cancellationToken);

    private Call<ScanPage> ReadUntimedAsync(RemoteRead read, CancellationToken cancellationToken) =>
        EngineActivities.HasListeners ? ReadTracedAsync(read, cancellationToken) : ReadUntracedAsync(read, _options.RequestTimeout, cancellationToken);

    private Call<ScanPage> ReadUntracedAsync(RemoteRead read, TimeSpan timeout, CancellationToken cancellationToken) =>
        _options.User is null ? ReadOnceAsync(read, timeout, cancellationToken) : ReadAsUserAsync(read, timeout, cancellationToken);

    private Call<ScanPage> ReadOnceAsync(RemoteRead read, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (cancellationToken.IsCancellationRequested) return Call.Failed<ScanPage>(new OperationCanceledException(cancellationToken));
        using (Enter())
        {
            if (GetUnusableError() is { } over) return Call.Failed<ScanPage>(over);
            var attempt = new ReadAttempt(this, ++_nextId, read);
            TimeSpan now = _clock.Now;
            _reads.Add(attempt.Id, attempt);
            _router.Read(attempt.Id, read.Consistency, now + timeout, now);
            attempt.CancelBy(cancellationToken);
            return attempt.Call;
        }
    }

    private void OnReadDeferred(long connection, ulong id, Rejection rejection)
    {
        lock (_gate)
        {
            _reads.GetValueOrDefault(id)?.Read.Rejection = rejection;
            _router.OnReadThrottled(connection, id, _clock.Now);
        }
    }

    /// <summary>Fails all pending reads. The caller must hold the lock.</summary>
    private void FailReads(Func<Exception> error)
    {
        foreach (ReadAttempt read in _reads.Values.ToArray()) read.End(error());
    }

    /// <summary>What a read asks for.</summary>
    private sealed class RemoteRead
    {
        /// <summary>The key, or a scan's prefix. It is a copy, because the caller may reuse its buffer.</summary>
        public ReadOnlyMemory<byte> Key { get; init; }

        public ReadOnlyMemory<byte> After { get; init; }

        /// <summary>The limit of a scan, or 0 for a get.</summary>
        public int Limit { get; init; }

        /// <summary>An encoded <see cref="StoreQuery"/>; empty for a get or a scan.</summary>
        public ReadOnlyMemory<byte> Query { get; init; }

        /// <summary>The response to a query, once it has arrived.</summary>
        public StoreResponse? Response { get; set; }

        /// <summary>The request that <see cref="Query"/> encodes instead of a store query, if the read is for a service.</summary>
        public ServiceRead? OfService { get; init; }

        /// <summary>The response to a service read, once it has arrived.</summary>
        public ServiceResponse? ServiceResponse { get; set; }

        public ReadConsistency Consistency { get; init; }

        /// <summary>The read's most recent rejection by a quota.</summary>
        public Rejection? Rejection { get; set; }

        public Activity? Span { get; set; }

        public RequestSummary Summary => OfService is not null ? new(OfService is ServiceRead.Query ? "service_query" : "service_events")
            : !Query.IsEmpty ? RequestSummary.Of(StoreCodec.TryReadQuery(Query))
            : Limit > 0 ? new("scan", KeyRange.Prefix(Key)) : new("get", KeyRange.Key(Key));
    }

    /// <summary>A read that has been submitted to the router. It is guarded by the lock, and only its first outcome counts.</summary>
    private sealed class ReadAttempt(DEngineClient client, ulong id, RemoteRead read) : CallSource<ScanPage>, IDeferredCompletion
    {
        private CancellationTokenRegistration _registration;
        private ScanPage? _page;
        private Exception? _error;

        public ulong Id => id;

        public RemoteRead Read => read;

        public IDeferredCompletion? Next { get; set; }

        public void CancelBy(CancellationToken cancellationToken)
        {
            if (cancellationToken.CanBeCanceled && client._reads.ContainsKey(id))
                _registration = cancellationToken.UnsafeRegister(static (state, cancelled) => ((ReadAttempt)state!).Cancel(cancelled), this);
        }

        public void End(Exception? error, ScanPage? page = null)
        {
            if (!client._reads.Remove(id)) return;
            (_error, _page) = (error, page);
            _registration.Unregister();
            client._due.Add(this);
        }

        public void Deliver()
        {
            if (_error is null)
            {
                Complete(_page!);
                return;
            }

            lock (client._gate) client._router.Forget(id);
            Fail(_error);
        }

        private void Cancel(CancellationToken cancelled)
        {
            using (client.Enter()) End(new OperationCanceledException(cancelled));
        }
    }
}
