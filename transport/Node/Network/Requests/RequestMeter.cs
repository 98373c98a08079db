using System.Collections.Concurrent;
using DEngine.Network.Access;
using DEngine.Protocol.Messages;

namespace DEngine.Network.Requests;

/// <summary>A request that was slow or very large.</summary>
/// <param name="Series">The request's method and outcome.</param>
/// <param name="Elapsed">The time from arrival to response.</param>
/// <param name="Bytes">The total size of the request and its response.</param>
/// <param name="Caller">The caller that sent the request.</param>
/// <param name="Key">See <see cref="IRequestSubject.Key"/>.</param>
/// <param name="More">The number of requests of the same kind that the throttle has suppressed since the last reported one.</param>
internal sealed record NotableRequest(RequestSeries Series, TimeSpan Elapsed, long Bytes, Caller Caller, byte[] Key, int More);

/// <summary>
/// The only place where a node counts requests. Each front end reports a request once, after responding, because only the front end knows where one request
/// ends, and which requests it has rejected itself. An ordinary request takes no lock here, and allocates nothing. It may be called on any thread, including
/// the event loop.
/// </summary>
internal sealed class RequestMeter : IDisposable
{
    private static readonly TimeSpan NotableInterval = TimeSpan.FromSeconds(10);

    /// <summary>The series, indexed by <see cref="RequestMethod.Index"/>. An inner array is replaced, and never modified.</summary>
    private readonly RequestSeries[]?[] _series = new RequestSeries[RequestMethod.CountMax][];

    private readonly ConcurrentDictionary<RequestMethod, long> _openedStreams = [];

    /// <summary>The series for embedded gets that complete synchronously, indexed by consistency level.</summary>
    private readonly RequestSeries[] _synchronousGets =
        [.. Enum.GetValues<ReadConsistency>().Select(static _ => new RequestSeries(StoreMethods.Embedded.Get, RequestOutcome.Ok, 0))];

    private readonly Throttle<(RequestMethod, bool IsSlow)> _notable = new(NotableInterval, keysMax: 2 * RequestMethod.CountMax);
    private readonly Lock _gate = new();
    private volatile LoadSampler? _sampler;
    private bool _isDisposed;

    public TimeSpan SlowFrom { get; set; } = TimeSpan.MaxValue;

    public long LargeFromBytes { get; set; } = long.MaxValue;

    /// <summary>The callback for slow or large requests. It runs on a thread pool thread, at most once every ten seconds for each method and cause.</summary>
    public Action<NotableRequest>? OnNotable { get; set; }

    /// <summary>The sampler, or null if nothing can show the samples, in which case none are taken.</summary>
    public LoadSampler? Sampler => _sampler;

    /// <summary>All series. Several of them may have the same method and outcome.</summary>
    public IEnumerable<RequestSeries> Series => _series.SelectMany(static known => known ?? []).Concat(_synchronousGets.Where(static gets => gets.Count > 0));

    /// <summary>The number of streams that each gRPC method has opened.</summary>
    public IReadOnlyDictionary<RequestMethod, long> OpenedStreams => _openedStreams;

    /// <param name="userOf">Returns a caller's user name, or null if the caller is not authenticated.</param>
    public void StartSampling(Func<Caller, string?> userOf)
    {
        lock (_gate)
        {
            if (!_isDisposed) _sampler ??= new LoadSampler(userOf);
        }
    }

    /// <param name="method">The request's method.</param>
    /// <param name="outcome">The request's outcome.</param>
    /// <param name="elapsed">The time from arrival to response.</param>
    /// <param name="bytes">The total size of the request and its response.</param>
    /// <param name="subject">The request's caller and key.</param>
    /// <param name="status">See <see cref="RequestSeries"/>.</param>
    public void Record<TSubject>(RequestMethod method, RequestOutcome outcome, TimeSpan elapsed, long bytes, TSubject subject, int status = 0)
        where TSubject : IRequestSubject
    {
        // For a request that waits until its caller leaves, cancellation is not a failure.
        if (method.Kind == MethodKind.Waiting) (outcome, bytes) = (outcome == RequestOutcome.Cancelled ? RequestOutcome.Ok : outcome, 0);
        RequestSeries series = Find(method, outcome, status);
        long number = series.Add(method.Kind is MethodKind.Timed or MethodKind.Probe ? elapsed.Ticks : 0);
        if (method.Kind == MethodKind.Probe) return;

        // A rejection may have been delayed on purpose, and that time is not load.
        TimeSpan worked = method.Kind == MethodKind.Timed && outcome is not (RequestOutcome.Overloaded or RequestOutcome.Quota) ? elapsed : TimeSpan.Zero;
        _sampler?.OnRequest(number, method, outcome, worked.Ticks, bytes, subject);
        if (method.Kind == MethodKind.Timed && (worked >= SlowFrom || bytes >= LargeFromBytes)) Report(series, elapsed, bytes, subject);
    }

    /// <summary>
    /// Records an embedded get from memory, which takes well under a microsecond. It therefore reads no clock, and a single counter counts both the requests
    /// and the reads of its consistency level.
    /// </summary>
    public void RecordSynchronousGet(ReadConsistency consistency, ReadOnlyMemory<byte> key, int valueBytes)
    {
        RequestSeries series = _synchronousGets[(int)consistency];
        long number = series.Add(ticks: 0);
        _sampler?.OnRequest(number, series.Method, RequestOutcome.Ok, ticks: 0, key.Length + valueBytes, new KnownSubject(Caller.Trusted, key));
    }

    public long SynchronousGets(ReadConsistency consistency) => _synchronousGets[(int)consistency].Count;

    /// <summary>Records that a gRPC stream has been opened. The request itself is recorded when the stream ends.</summary>
    public void OnStreamOpened(RequestMethod method) => _openedStreams.AddOrUpdate(method, 1, static (_, count) => count + 1);

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            _sampler?.Dispose();
        }
    }

    private RequestSeries Find(RequestMethod method, RequestOutcome outcome, int status) => Known(method, outcome, status) ?? Add(method, outcome, status);

    private RequestSeries? Known(RequestMethod method, RequestOutcome outcome, int status)
    {
        foreach (RequestSeries series in _series[method.Index].AsSpan())
        {
            if (series.Outcome == outcome && series.Status == status) return series;
        }

        return null;
    }

    private RequestSeries Add(RequestMethod method, RequestOutcome outcome, int status)
    {
        lock (_gate)
        {
            if (Known(method, outcome, status) is { } known) return known;
            RequestSeries added = new(method, outcome, status);
            Volatile.Write(ref _series[method.Index], [.. _series[method.Index] ?? [], added]);
            return added;
        }
    }

    private void Report<TSubject>(RequestSeries series, TimeSpan elapsed, long bytes, TSubject subject)
        where TSubject : IRequestSubject
    {
        if (OnNotable is not { } log || !_notable.IsDue((series.Method, elapsed >= SlowFrom), TimeSpan.FromMilliseconds(Environment.TickCount64), out int more))
            return;

        // The logger is the application's code, which must not run on the loop.
        ThreadPool.UnsafeQueueUserWorkItem(log, new NotableRequest(series, elapsed, bytes, subject.Caller, subject.Key.ToArray(), more), preferLocal: false);
    }
}
