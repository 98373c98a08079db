using System.Diagnostics;
using DEngine.Network.Access;
using DEngine.Store;

namespace DEngine.Network.Requests;

/// <summary>The samples from the last few seconds.</summary>
/// <param name="Duration">The period that the samples cover.</param>
/// <param name="IsEstimate">False if every request was sampled.</param>
/// <param name="Requests">The samples that are weighted by the number of requests.</param>
/// <param name="Bytes">The samples that are weighted by the bytes of requests, responses and events.</param>
/// <param name="Errors">The samples that are weighted by the number of failed requests. They have the outcome's name in place of the method's.</param>
/// <param name="Ticks">The samples that are weighted by the time from arrival to response.</param>
internal sealed record LoadWindow(
    TimeSpan Duration, bool IsEstimate, List<LoadSample> Requests, List<LoadSample> Bytes, List<LoadSample> Errors, List<LoadSample> Ticks);

/// <summary>
/// Keeps samples of the requests from the last ten to twelve seconds, for <c>dengine top</c>. Requests, bytes, time and errors are sampled separately, so that
/// a flood of small puts hides neither a single large read nor a single failure. A request that is not sampled costs a few multiplications, and writes nothing.
/// Thread-safe.
/// </summary>
internal sealed class LoadSampler : IDisposable
{
    private const int Slices = 6;

    /// <summary>The multiples of this constant are spread evenly over all 64-bit numbers, and do not correlate with any pattern of requests.</summary>
    private const ulong GoldenRatio = 0x9E3779B97F4A7C15;

    private static readonly TimeSpan SliceTime = TimeSpan.FromSeconds(2);
    private static readonly string[] OutcomeNames = [.. Enum.GetValues<RequestOutcome>().Select(RequestSummary.NameOf)];

    private readonly Func<Caller, string?> _userOf;
    private readonly Timer _timer;

    /// <summary>The lock for readers and the timer. Recording a request never takes it.</summary>
    private readonly Lock _gate = new();

    /// <summary>The slices, oldest first.</summary>
    private readonly Queue<Slice> _slices = new(Slices);

    private volatile Slice _current = new();

    /// <param name="userOf">Returns a caller's user name, or null if the caller is not authenticated.</param>
    public LoadSampler(Func<Caller, string?> userOf)
    {
        _userOf = userOf;
        _slices.Enqueue(_current);
        _timer = new Timer(_ => BeginSlice(), null, SliceTime, SliceTime);
    }

    /// <param name="number">A counter that increases by one with each request of its kind.</param>
    /// <param name="method">The request's method.</param>
    /// <param name="outcome">The request's outcome. Every outcome except <see cref="RequestOutcome.Ok"/> counts as an error.</param>
    /// <param name="ticks">The time from arrival to response, or 0 if the request is meant to wait or was not timed.</param>
    /// <param name="bytes">The total size of the request and its response.</param>
    /// <param name="subject">The request's caller and key.</param>
    public void OnRequest<TSubject>(long number, RequestMethod method, RequestOutcome outcome, long ticks, long bytes, TSubject subject)
        where TSubject : IRequestSubject
    {
        Slice slice = _current;
        double chance = (long)((((ulong)number * GoldenRatio) + slice.Salt) >> 11) * (1.0 / (1L << 53));
        Offer(slice.Requests, 1, chance, method.Name, subject);
        Offer(slice.Bytes, bytes, chance, method.Name, subject);
        if (ticks > 0) Offer(slice.Ticks, ticks, chance, method.Name, subject);
        if (outcome != RequestOutcome.Ok) Offer(slice.Errors, 1, chance, OutcomeNames[(int)outcome], subject);
    }

    /// <summary>Records events that a watch has delivered. They count as bytes, but not as a request.</summary>
    public void OnEvents(long bytes, KnownSubject subject) => Offer(_current.Bytes, bytes, Random.Shared.NextDouble(), "watch", subject);

    public LoadWindow Read()
    {
        lock (_gate)
        {
            bool isEstimate = _slices.Any(static slice => slice.Requests.Threshold + slice.Bytes.Threshold + slice.Errors.Threshold > 0);
            LoadWindow window = new(Stopwatch.GetElapsedTime(_slices.Peek().StartedAt), isEstimate, [], [], [], []);
            foreach (Slice slice in _slices)
            {
                slice.Requests.CopyTo(window.Requests);
                slice.Bytes.CopyTo(window.Bytes);
                slice.Errors.CopyTo(window.Errors);
                slice.Ticks.CopyTo(window.Ticks);
            }

            return window;
        }
    }

    /// <summary>Begins a new slice, and discards the oldest if the window is full. The timer calls it.</summary>
    public void BeginSlice()
    {
        lock (_gate)
        {
            (Slice last, Slice next) = (_current, _slices.Count == Slices ? _slices.Dequeue() : new Slice());
            next.Requests.Reset(last.Requests.NextThreshold);
            next.Bytes.Reset(last.Bytes.NextThreshold);
            next.Errors.Reset(last.Errors.NextThreshold);
            next.Ticks.Reset(last.Ticks.NextThreshold);
            (next.StartedAt, next.Salt) = (Stopwatch.GetTimestamp(), (ulong)Random.Shared.NextInt64() << 1);
            _slices.Enqueue(_current = next);
        }
    }

    public void Dispose() => _timer.Dispose();

    private void Offer<TSubject>(SampleBuffer buffer, long amount, double chance, string method, TSubject subject)
        where TSubject : IRequestSubject
    {
        double threshold = buffer.Threshold;
        if (chance * threshold < amount) Take(buffer, amount, threshold, method, subject);
    }

    private void Take<TSubject>(SampleBuffer buffer, long amount, double threshold, string method, TSubject subject)
        where TSubject : IRequestSubject
    {
        Caller caller = subject.Caller;
        buffer.Add(amount, threshold, method, _userOf(caller), caller.Origin, subject.Key);
    }

    private sealed class Slice
    {
        public SampleBuffer Requests { get; } = new();

        public SampleBuffer Bytes { get; } = new();

        public SampleBuffer Errors { get; } = new();

        public SampleBuffer Ticks { get; } = new();

        public long StartedAt { get; set; } = Stopwatch.GetTimestamp();

        /// <summary>A random offset, which gives even the first request of a kind a fair chance of being sampled.</summary>
        public ulong Salt { get; set; }
    }
}
