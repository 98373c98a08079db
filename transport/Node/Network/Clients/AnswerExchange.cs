using System.Diagnostics.CodeAnalysis;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;
using DEngine.Runtime.Threads;
using DEngine.Threads;

namespace DEngine.Network.Clients;

/// <summary>
/// Answers on their way from the loop, and from the task that reads requests, to the task that writes them to a client. Whole answers gather in one buffer
/// while the other one is being sent; reads that may be served wait in a queue, and the writing task serves them.
/// </summary>
/// <param name="answerBytesMax">Largest whole frame that the client accepts.</param>
/// <param name="inFlightMax">Requests that may be under way before no more are read.</param>
internal sealed class AnswerExchange<TRead, TThreads>(int answerBytesMax, int inFlightMax)
    where TRead : class
    where TThreads : struct, IThreads
{
    /// <summary>A buffer that has held more is let go: connections are many, large answers are rare.</summary>
    private const int BufferBytesKept = 32 << 10;

    private const int SparesMax = 64;

    private readonly Gate<TThreads> _gate = new();
    private readonly AsyncSignal<TThreads> _output = new();
    private readonly AsyncSignal<TThreads> _room = new();
    private readonly Queue<TRead> _servable = new();
    private readonly Stack<TRead> _spares = new();
    private FrameBuffer _pending = new(answerBytesMax);
    private FrameBuffer _sending = new(answerBytesMax);
    private int _pendingAnswers;
    private int _inFlight;
    private bool _isClosed;

    /// <summary>Nothing is answered any more. Any thread.</summary>
    public bool IsClosed
    {
        get
        {
            TThreads.Step();
            return Volatile.Read(ref _isClosed);
        }
    }

    /// <summary>Whether another request may be taken on. The reading task.</summary>
    public bool HasRoom
    {
        get
        {
            TThreads.Step();
            return Volatile.Read(ref _inFlight) < inFlightMax;
        }
    }

    /// <summary>Requests whose answers have not been sent. The reading task.</summary>
    public int InFlight => Volatile.Read(ref _inFlight);

    /// <summary>Whether a read waits to be served. The writing task.</summary>
    public bool HasReads
    {
        get
        {
            using (_gate.Hold()) return _servable.Count > 0;
        }
    }

    /// <summary>Completes when there may be room, or the exchange is closed. The reading task.</summary>
    public ValueTask WaitForRoomAsync() => _room.WaitAsync();

    /// <summary>Completes when there may be something to send, or the exchange is closed. The writing task.</summary>
    public ValueTask WaitAsync() => _output.WaitAsync();

    /// <summary>A request is taken on: exactly one answer belongs to it. The reading task.</summary>
    public void OnRequest()
    {
        TThreads.Step();
        Interlocked.Increment(ref _inFlight);
    }

    /// <summary>Adds a whole answer. Any thread; <see cref="Wake"/> follows.</summary>
    public void Add(in ClientResult result, ReadOnlySpan<byte> reply)
    {
        if (IsClosed) return;
        using (_gate.Hold())
        {
            MessageEncoder.Write(_pending, result, new(reply));
            _pendingAnswers++;
        }
    }

    /// <summary>Adds a read whose fate is known. Any thread; <see cref="Wake"/> follows.</summary>
    public void Add(TRead read)
    {
        using (_gate.Hold()) _servable.Enqueue(read);
    }

    /// <summary>Has the writing task look. Any thread.</summary>
    public void Wake() => _output.Set();

    /// <summary>Runs the writing task here, unless it is busy. Loop thread.</summary>
    public void Flush() => _output.SetAndRun();

    /// <summary>Both tasks end: no request is taken on any more that would not be answered. Any thread.</summary>
    public void Close()
    {
        TThreads.Step();
        Volatile.Write(ref _isClosed, true);
        _output.Set();
        _room.Set();
    }

    /// <summary>What is sent next, to be added to; valid until this is called again. The writing task.</summary>
    /// <param name="answers">How many it holds.</param>
    public FrameBuffer Take(out int answers)
    {
        using (_gate.Hold())
        {
            if (_sending.Length > BufferBytesKept) _sending = new FrameBuffer(answerBytesMax);
            _sending.Reset();
            (_pending, _sending) = (_sending, _pending);
            (answers, _pendingAnswers) = (_pendingAnswers, 0);
        }

        return _sending;
    }

    /// <summary>The next read to serve; false when there is none. The writing task.</summary>
    public bool TryTakeRead([NotNullWhen(true)] out TRead? read)
    {
        using (_gate.Hold()) return _servable.TryDequeue(out read);
    }

    /// <summary>So many answers have been sent. The writing task.</summary>
    public void OnSent(int answers)
    {
        TThreads.Step();
        Interlocked.Add(ref _inFlight, -answers);
        _room.Set();
    }

    /// <summary>A read that has been given back, if there is one. The reading task.</summary>
    public TRead? TakeSpare()
    {
        using (_gate.Hold()) return _spares.TryPop(out TRead? spare) ? spare : null;
    }

    /// <summary>A read has been served, and may be used again. The writing task.</summary>
    public void GiveBack(TRead read)
    {
        using (_gate.Hold())
        {
            if (_spares.Count < SparesMax) _spares.Push(read);
        }
    }
}
