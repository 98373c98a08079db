using System.Collections.Concurrent;
using DEngine.Network.Access;
using DEngine.Protocol.Messages;

namespace DEngine.Network.Requests;

/// <summary>A request that was slow or very large.</summary>
/// <param name="Series">Its method and outcome.</param>
/// <param name="Elapsed">From its arrival to its answer.</param>
/// <param name="Bytes">Of request and answer.</param>
/// <param name="Caller">Who has sent it.</param>
/// <param name="Key">See <see cref="IRequestSubject.Key"/>.</param>
/// <param name="More">Requests of its kind that the throttle has held back since the last one.</param>
internal sealed record NotableRequest(RequestSeries Series, TimeSpan Elapsed, long Bytes, Caller Caller, byte[] Key, int More);

/// <summary>
/// The one place where a node counts requests. Each face reports a request once, when it has answered, because only the face knows where one request ends and
/// what it has refused by itself. An ordinary request takes no lock here and allocates nothing. Any thread, also the loop's.
/// </summary>
internal sealed class RequestMeter : IDisposable
{
    private static readonly TimeSpan NotableInterval = TimeSpan.FromSeconds(10);

    /// <summary>By <see cref="RequestMethod.Index"/>. An array is replaced, and never changed.</summary>
    private readonly RequestSeries[]?[] _series = new RequestSeries[RequestMethod.CountMax][];

    private readonly ConcurrentDictionary<RequestMethod, long> _openedStreams = [];

    /// <summary>By consistency.</summary>
    private readonly RequestSeries[] _getsAtOnce = [.. Enum.GetValues<ReadConsistency>().Select(static _ => new RequestSeries(StoreMethods.Embedded.Get, RequestOutcome.Ok, 0))];

    private readonly Throttle<(RequestMethod, bool IsSlow)> _notable = new(NotableInterval, keysMax: 2 * RequestMethod.CountMax);
    private readonly Lock _gate = new();
    private volatile LoadSampler? _sampler;
    private bool _isDisposed;

    public TimeSpan SlowFrom { get; set; } = TimeSpan.MaxValue;

    public long LargeFromBytes { get; set; } = long.MaxValue;

    /// <summary>Runs on a thread of the pool, at most once in ten seconds for each method and cause.</summary>
    public Action<NotableRequest>? OnNotable { get; set; }

    /// <summary>Null: nothing can show the samples, so none are taken.</summary>
    public LoadSampler? Sampler => _sampler;

    /// <summary>Several of them may have the same method and outcome.</summary>
    public IEnumerable<RequestSeries> Series => _series.SelectMany(static known => known ?? []).Concat(_getsAtOnce.Where(static gets => gets.Count > 0));

    /// <summary>The methods of gRPC that have opened streams, and how many.</summary>
    public IReadOnlyDictionary<RequestMethod, long> OpenedStreams => _openedStreams;

    /// <param name="userOf">Gives null for a caller without a valid login.</param>
    public void StartSampling(Func<Caller, string?> userOf)
    {
        lock (_gate)
        {
            if (!_isDisposed) _sampler ??= new LoadSampler(userOf);
        }
    }

    /// <param name="method">Of the request.</param>
    /// <param name="outcome">How it has ended.</param>
    /// <param name="elapsed">From its arrival to its answer.</param>
    /// <param name="bytes">Of request and answer.</param>
    /// <param name="subject">Its caller and key.</param>
    /// <param name="status">See <see cref="RequestSeries"/>.</param>
    public void Record<TSubject>(RequestMethod method, RequestOutcome outcome, TimeSpan elapsed, long bytes, TSubject subject, int status = 0)
        where TSubject : IRequestSubject
    {
        // A request that waits until its caller leaves has not failed by that.
        if (method.Kind == MethodKind.Waiting) (outcome, bytes) = (outcome == RequestOutcome.Cancelled ? RequestOutcome.Ok : outcome, 0);
        RequestSeries series = Find(method, outcome, status);
        long number = series.Add(method.Kind is MethodKind.Timed or MethodKind.Probe ? elapsed.Ticks : 0);
        if (method.Kind == MethodKind.Probe) return;

        // A refusal may have been held back on purpose, which is no load.
        TimeSpan worked = method.Kind == MethodKind.Timed && outcome is not (RequestOutcome.Overloaded or RequestOutcome.Quota) ? elapsed : TimeSpan.Zero;
        _sampler?.OnRequest(number, method, outcome, worked.Ticks, bytes, subject);
        if (method.Kind == MethodKind.Timed && (worked >= SlowFrom || bytes >= LargeFromBytes)) Report(series, elapsed, bytes, subject);
    }

    /// <summary>
    /// An embedded get from memory takes well under a microsecond. So it reads no clock, and one counter serves both the requests and the reads of its consistency.
    /// </summary>
    public void RecordGetAtOnce(ReadConsistency consistency, ReadOnlyMemory<byte> key, int valueBytes)
    {
        RequestSeries series = _getsAtOnce[(int)consistency];
        long number = series.Add(ticks: 0);
        _sampler?.OnRequest(number, series.Method, RequestOutcome.Ok, ticks: 0, key.Length + valueBytes, new KnownSubject(Caller.Trusted, key));
    }

    public long GetsAtOnce(ReadConsistency consistency) => _getsAtOnce[(int)consistency].Count;

    /// <summary>A stream of gRPC begins. It is recorded when it ends.</summary>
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
        if (OnNotable is not { } log || !_notable.IsDue((series.Method, elapsed >= SlowFrom), TimeSpan.FromMilliseconds(Environment.TickCount64), out int more)) return;

        // The logger is the application's code, which must not run on the loop.
        ThreadPool.UnsafeQueueUserWorkItem(log, new NotableRequest(series, elapsed, bytes, subject.Caller, subject.Key.ToArray(), more), preferLocal: false);
    }
}
