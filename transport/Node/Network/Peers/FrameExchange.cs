using System.Buffers;
using DEngine.Runtime.Threads;
using DEngine.Threads;

namespace DEngine.Network.Peers;

/// <summary>
/// Passes frames from the event loop to the task that sends them. One buffer is filled while the other is being sent, and then they are swapped. Frames are
/// dropped while the exchange is closed, or if they exceed its limits.
/// </summary>
/// <param name="bytesMax">The maximum number of bytes that may wait, unless a single frame is larger.</param>
/// <param name="framesMax">The maximum number of frames that may wait.</param>
internal sealed class FrameExchange<TThreads>(int bytesMax, int framesMax)
    where TThreads : struct, IThreads
{
    private readonly Gate<TThreads> _gate = new();
    private readonly AsyncSignal<TThreads> _work = new();
    private SendBuffer _pending = new();
    private SendBuffer _sending = new();
    private int _handshake;
    private volatile bool _isOpen;
    private bool _isUnflushed;
    private long _dropped;

    /// <summary>The number of frames that were dropped because too many were waiting. Thread-safe.</summary>
    public long Dropped => Interlocked.Read(ref _dropped);

    /// <summary>Whether frames are currently accepted. Thread-safe.</summary>
    public bool IsOpen
    {
        get
        {
            TThreads.Step();
            return _isOpen;
        }
    }

    /// <summary>The sequence number of the handshake that is currently required. The sending task reads it before it reads the handshake's contents.</summary>
    public int HandshakeNumber
    {
        get
        {
            using (_gate.Hold()) return _handshake;
        }
    }

    /// <summary>
    /// Requires a new handshake. Nothing that is appended from now on is sent before that handshake, and the waiting frames are dropped. Thread-safe.
    /// </summary>
    public void Renew()
    {
        using (_gate.Hold())
        {
            _handshake++;
            _isOpen = false;
            _pending.Clear();
        }

        _work.Set();
    }

    /// <summary>Opens the exchange after a handshake. Returns false if another handshake has been required since. Only the sending task calls it.</summary>
    public bool TryOpen(int handshakeNumber)
    {
        _sending.Clear();
        using (_gate.Hold())
        {
            _pending.Clear();
            return _isOpen = handshakeNumber == _handshake;
        }
    }

    /// <summary>Closes the exchange, and drops the waiting frames. Thread-safe.</summary>
    public void Close()
    {
        using (_gate.Hold())
        {
            _isOpen = false;
            _pending.Clear();
        }
    }

    /// <summary>Copies a frame into the buffer, or drops it. Call it only on the event loop.</summary>
    public void Append(ReadOnlySpan<byte> frame)
    {
        using (_gate.Hold())
        {
            if (!_isOpen) return;
            bool fits = _pending.Length == 0 || (_pending.Length + (long)frame.Length <= bytesMax && _pending.Frames < framesMax);
            if (!fits)
            {
                Interlocked.Increment(ref _dropped);
                return;
            }

            _pending.Append(frame);
        }

        _isUnflushed = true;
    }

    /// <summary>
    /// Runs the sending task on the calling thread, unless it is busy. That is safe because a write does not block. Call it only on the event loop.
    /// </summary>
    public void Flush()
    {
        if (!_isUnflushed) return;
        _isUnflushed = false;
        _work.SetAndRun();
    }

    /// <summary>Wakes the sending task, whether or not there is anything to send. Thread-safe.</summary>
    public void Wake() => _work.Set();

    /// <summary>Completes after a flush or a wake-up. Only the sending task calls it.</summary>
    public ValueTask WaitAsync() => _work.WaitAsync();

    /// <summary>Takes the next bytes to send, which are valid until the next call. Only the sending task calls it.</summary>
    public bool TryTake(out ReadOnlyMemory<byte> frames)
    {
        if (_sending.TryTake(out frames)) return true;
        using (_gate.Hold())
        {
            _sending.Clear();
            (_pending, _sending) = (_sending, _pending);
        }

        return _sending.TryTake(out frames);
    }

    /// <summary>
    /// Stores frames contiguously in pooled arrays that all have the same size. With a single growing buffer, the pool would keep an array of every size that
    /// the buffer had passed through.
    /// </summary>
    private sealed class SendBuffer
    {
        private const int PieceBytes = 512 << 10;

        private readonly List<byte[]> _pieces = [];
        private int _taken;

        public int Length { get; private set; }

        public int Frames { get; private set; }

        public void Append(ReadOnlySpan<byte> frame)
        {
            while (!frame.IsEmpty)
            {
                (int piece, int at) = Math.DivRem(Length, PieceBytes);
                if (piece == _pieces.Count) _pieces.Add(ArrayPool<byte>.Shared.Rent(PieceBytes));
                int count = Math.Min(frame.Length, PieceBytes - at);
                frame[..count].CopyTo(_pieces[piece].AsSpan(at));
                frame = frame[count..];
                Length += count;
            }

            Frames++;
        }

        public bool TryTake(out ReadOnlyMemory<byte> piece)
        {
            piece = _taken == Length ? default : _pieces[_taken / PieceBytes].AsMemory(0, Math.Min(PieceBytes, Length - _taken));
            _taken += piece.Length;
            return !piece.IsEmpty;
        }

        public void Clear()
        {
            (Length, Frames, _taken) = (0, 0, 0);
            for (; _pieces.Count > 1; _pieces.RemoveAt(_pieces.Count - 1)) ArrayPool<byte>.Shared.Return(_pieces[^1]);
        }
    }
}
