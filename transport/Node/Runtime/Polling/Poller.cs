using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Sockets;
using DEngine.Runtime.Threads;
using DEngine.Tls;

namespace DEngine.Runtime.Polling;

/// <summary>
/// The event loop's own socket poller. The loop sleeps here, reads the sockets that are ready, and runs their readers on its own thread, so a frame
/// reaches the next pass (one iteration of the event loop) without going through the thread pool.
/// </summary>
internal sealed class Poller : IAlarm
{
    /// <summary>The maximum number of reads per connection before a pass. A busy connection can fill a batch, but cannot keep the pass from starting.</summary>
    private const int RoundsMax = 16;

    /// <summary>
    /// The time limit for reading clients before a pass. The remaining clients are read in the next turn, so a large number of clients cannot delay heartbeats.
    /// </summary>
    private static readonly TimeSpan ClientsTime = TimeSpan.FromMilliseconds(2);

    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(100);

    [ThreadStatic]
    private static bool _isOnLoop;

    private readonly Epoll _epoll;
    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<long, PolledStream> _streams = new();
    private readonly ConcurrentDictionary<long, Action> _ticking = new();

    /// <summary>The streams that have a pending read and may have data available.</summary>
    private readonly ConcurrentQueue<PolledStream> _readyPeers = new(), _readyClients = new();
    private long _lastId;
    private long _tickedAt;
    private long _polledAt = Stopwatch.GetTimestamp();
    private volatile bool _isWaiting;
    private int _events = -1;
    private bool _isDraining;

    private Poller(Epoll epoll) => _epoll = epoll;

    /// <summary>Whether the calling thread is a node's event loop, with or without a poller.</summary>
    public static bool IsOnLoop
    {
        get => _isOnLoop;
        set => _isOnLoop = value;
    }

    /// <summary>How long the loop has been too busy to poll its sockets. Thread-safe.</summary>
    public TimeSpan TimeSinceLastPoll => _isWaiting ? TimeSpan.Zero : Stopwatch.GetElapsedTime(Volatile.Read(ref _polledAt));

    /// <summary>Creates a poller, or returns null if epoll is not available.</summary>
    public static Poller? TryCreate() => Epoll.TryCreate() is { } epoll ? new Poller(epoll) : null;

    /// <summary>
    /// Hands a connection over to the event loop, and returns the stream to use from now on. If the loop cannot read the connection, the original stream is
    /// returned. No read or write may be in progress. Thread-safe.
    /// </summary>
    public Stream Adopt(Stream stream, bool isPeer)
    {
        if (stream is TlsStream { Wire: var wire }) wire.Driver = TryAdd(wire.Socket, isPeer);
        return (stream is NetworkStream plain ? TryAdd(plain.Socket, isPeer) : null) ?? stream;
    }

    /// <summary>
    /// Registers a callback that runs on the event loop about ten times a second while the stream is open, provided that the loop wakes up that often.
    /// Thread-safe.
    /// </summary>
    public void AddTicks(PolledStream stream, Action tick)
    {
        lock (_gate)
        {
            if (_streams.ContainsKey(stream.Id)) _ticking[stream.Id] = tick;
        }
    }

    /// <summary>Unregisters a closed stream. Thread-safe.</summary>
    public void OnClosed(PolledStream stream)
    {
        lock (_gate)
        {
            _streams.TryRemove(stream.Id, out _);
            _ticking.TryRemove(stream.Id, out _);
            if (_isDraining) Set();
        }
    }

    /// <summary>Queues the stream to be read in the next turn. Thread-safe.</summary>
    public void OnReady(PolledStream stream)
    {
        (stream.IsPeer ? _readyPeers : _readyClients).Enqueue(stream);
        if (!IsOnLoop) Set();
    }

    /// <inheritdoc/>
    public void Set() => _epoll.Interrupt();

    /// <summary>Sleeps until a socket is ready, <see cref="Set"/> is called or the time has elapsed. Call <see cref="ServeReadySockets"/> next.</summary>
    public void Wait(TimeSpan time)
    {
        _isWaiting = true;
        _events = _epoll.Wait(_readyPeers.IsEmpty && _readyClients.IsEmpty ? time : TimeSpan.Zero);
        Volatile.Write(ref _polledAt, Stopwatch.GetTimestamp());
        _isWaiting = false;
    }

    /// <summary>Reads and writes the sockets that are ready. Does not wait.</summary>
    public void ServeReadySockets()
    {
        if (_events < 0) Wait(TimeSpan.Zero);
        for (int i = 0; i < _events; i++)
        {
            (long id, uint events) = _epoll.EventAt(i);
            if (id != 0 && _streams.TryGetValue(id, out PolledStream? stream)) stream.OnEvents(events);
        }

        Read(_readyPeers, TimeSpan.MaxValue);
        Read(_readyClients, ClientsTime);
        _events = -1;
        if (Stopwatch.GetElapsedTime(_tickedAt, _polledAt) < TickInterval) return;
        _tickedAt = _polledAt;
        foreach (KeyValuePair<long, Action> ticking in _ticking) ticking.Value();
    }

    /// <summary>Serves the connections after the loop has ended, until their owners have closed them, so that the last responses are sent.</summary>
    public void Drain()
    {
        lock (_gate) _isDraining = true;
        while (!_streams.IsEmpty)
        {
            Wait(TickInterval);
            ServeReadySockets();
        }

        _epoll.Dispose();
    }

    private void Read(ConcurrentQueue<PolledStream> ready, TimeSpan time)
    {
        for (int rounds = 0; rounds < RoundsMax && !ready.IsEmpty; rounds++)
        {
            for (int left = ready.Count; left > 0 && ready.TryDequeue(out PolledStream? stream); left--)
            {
                stream.Read();
                if (Stopwatch.GetElapsedTime(_polledAt) > time) return;
            }
        }
    }

    private PolledStream? TryAdd(Socket socket, bool isPeer)
    {
        lock (_gate)
        {
            if (_isDraining) return null;
            var polled = new PolledStream(socket, this, ++_lastId) { IsPeer = isPeer };
            _streams[polled.Id] = polled;
            if (polled.TryBegin(_epoll)) return polled;
            _streams.TryRemove(polled.Id, out _);
            return null;
        }
    }
}
