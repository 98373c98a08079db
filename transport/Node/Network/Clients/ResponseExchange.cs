using System.Diagnostics.CodeAnalysis;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;
using DEngine.Runtime.Threads;
using DEngine.Threads;

namespace DEngine.Network.Clients;

/// <summary>
/// Passes responses from the event loop, and from the task that reads requests, to the task that writes them to a client. Complete responses accumulate in one
/// buffer while the other buffer is being sent. Reads that are ready to be served wait in a queue, and the writing task serves them.
/// </summary>
/// <param name="responseBytesMax">The size of the largest frame that the client accepts.</param>
/// <param name="inFlightMax">The number of requests that may be in progress before no more are read.</param>
internal sealed class ResponseExchange<TRead, TThreads>(int responseBytesMax, int inFlightMax)
    where TRead : class
    where TThreads : struct, IThreads
{
    /// <summary>A buffer that has held more than this is released, because there are many connections, and large responses are rare.</summary>
    private const int BufferBytesKept = 32 << 10;

    private const int SparesMax = 64;

    private readonly Gate<TThreads> _gate = new();
    private readonly AsyncSignal<TThreads> _output = new();
    private readonly AsyncSignal<TThreads> _capacityAvailable = new();
    private readonly Queue<TRead> _servable = new();
    private readonly Stack<TRead> _spares = new();
    private FrameBuffer _pending = new(responseBytesMax);
    private FrameBuffer _sending = new(responseBytesMax);
    private int _pendingResponses;
    private int _inFlight;
    private bool _isClosed;

    /// <summary>Whether the exchange is closed, so that no more responses are sent. Thread-safe.</summary>
    public bool IsClosed
    {
        get
        {
            TThreads.Step();
            return Volatile.Read(ref _isClosed);
        }
    }

    /// <summary>Whether another request may be accepted. Only the reading task uses it.</summary>
    public bool HasCapacity
    {
        get
        {
            TThreads.Step();
            return Volatile.Read(ref _inFlight) < inFlightMax;
        }
    }

    /// <summary>The number of requests whose responses have not been sent. Only the reading task uses it.</summary>
    public int InFlight => Volatile.Read(ref _inFlight);

    /// <summary>Whether a read is waiting to be served. Only the writing task uses it.</summary>
    public bool HasReads
    {
        get
        {
            using (_gate.Hold()) return _servable.Count > 0;
        }
    }

    /// <summary>Completes when another request may be acceptable, or the exchange is closed. Only the reading task calls it.</summary>
    public ValueTask WaitForCapacityAsync() => _capacityAvailable.WaitAsync();

    /// <summary>Completes when there may be something to send, or the exchange is closed. Only the writing task calls it.</summary>
    public ValueTask WaitAsync() => _output.WaitAsync();

    /// <summary>Records that a request has been accepted. It must get exactly one response. Only the reading task calls it.</summary>
    public void OnRequest()
    {
        TThreads.Step();
        Interlocked.Increment(ref _inFlight);
    }

    /// <summary>Adds a complete response. Call <see cref="Wake"/> afterwards. Thread-safe.</summary>
    public void Add(in ClientResult result, ReadOnlySpan<byte> reply)
    {
        if (IsClosed) return;
        using (_gate.Hold())
        {
            MessageEncoder.Write(_pending, result, new(reply));
            _pendingResponses++;
        }
    }

    /// <summary>Adds a read whose status has been decided. Call <see cref="Wake"/> afterwards. Thread-safe.</summary>
    public void Add(TRead read)
    {
        using (_gate.Hold()) _servable.Enqueue(read);
    }

    /// <summary>Wakes the writing task. Thread-safe.</summary>
    public void Wake() => _output.Set();

    /// <summary>Runs the writing task on the calling thread, unless it is busy. Call it only on the event loop.</summary>
    public void Flush() => _output.SetAndRun();

    /// <summary>Ends both tasks, so that no request is accepted that would not get a response. Thread-safe.</summary>
    public void Close()
    {
        TThreads.Step();
        Volatile.Write(ref _isClosed, true);
        _output.Set();
        _capacityAvailable.Set();
    }

    /// <summary>Returns the buffer to send next, to which the caller may add. It is valid until the next call. Only the writing task calls it.</summary>
    /// <param name="responses">The number of responses in the buffer.</param>
    public FrameBuffer Take(out int responses)
    {
        using (_gate.Hold())
        {
            if (_sending.Length > BufferBytesKept) _sending = new FrameBuffer(responseBytesMax);
            _sending.Reset();
            (_pending, _sending) = (_sending, _pending);
            (responses, _pendingResponses) = (_pendingResponses, 0);
        }

        return _sending;
    }

    /// <summary>Takes the next read to serve. Returns false if there is none. Only the writing task calls it.</summary>
    public bool TryTakeRead([NotNullWhen(true)] out TRead? read)
    {
        using (_gate.Hold()) return _servable.TryDequeue(out read);
    }

    /// <summary>Records that this many responses have been sent. Only the writing task calls it.</summary>
    public void OnSent(int responses)
    {
        TThreads.Step();
        Interlocked.Add(ref _inFlight, -responses);
        _capacityAvailable.Set();
    }

    /// <summary>Returns a read object for reuse, or null if there is none. Only the reading task calls it.</summary>
    public TRead? TakeSpare()
    {
        using (_gate.Hold()) return _spares.TryPop(out TRead? spare) ? spare : null;
    }

    /// <summary>Keeps a read object that has been served, for reuse. Only the writing task calls it.</summary>
    public void Return(TRead read)
    {
        using (_gate.Hold())
        {
            if (_spares.Count < SparesMax) _spares.Push(read);
        }
    }
}
