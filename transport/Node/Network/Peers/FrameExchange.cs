using System.Buffers;
using DEngine.Runtime.Threads;
using DEngine.Threads;

namespace DEngine.Network.Peers;

/// <summary>
/// Frames on their way from the loop to the task that sends them: one buffer is filled while the other is being sent, then they change places. While the way is
/// closed frames are dropped, as are those for which there is no room.
/// </summary>
/// <param name="bytesMax">Most bytes that wait, unless a single frame is larger.</param>
/// <param name="framesMax">Most frames that wait.</param>
internal sealed class FrameExchange<TThreads>(int bytesMax, int framesMax)
    where TThreads : struct, IThreads
{
    private readonly Gate<TThreads> _gate = new();
    private readonly AsyncSignal<TThreads> _work = new();
    private SendBuffer _pending = new();
    private SendBuffer _sending = new();
    private int _greeting;
    private volatile bool _isOpen;
    private bool _isUnflushed;
    private long _dropped;

    /// <summary>Frames that were dropped because too many were waiting. Any thread.</summary>
    public long Dropped => Interlocked.Read(ref _dropped);

    /// <summary>Whether frames are taken at the moment. Any thread.</summary>
    public bool IsOpen
    {
        get
        {
            TThreads.Step();
            return _isOpen;
        }
    }

    /// <summary>The greeting that is due now. The sender's task asks for its number before it looks up what to say.</summary>
    public int Greeting
    {
        get
        {
            using (_gate.Hold()) return _greeting;
        }
    }

    /// <summary>
    /// Any thread. Another greeting is due: what is appended from now on does not leave before it has been said, and what waits never leaves.
    /// </summary>
    public void Renew()
    {
        using (_gate.Hold())
        {
            _greeting++;
            _isOpen = false;
            _pending.Clear();
        }

        _work.Set();
    }

    /// <summary>Opens the way after a greeting; false when another one is due by now. The sender's task.</summary>
    public bool TryOpen(int greeting)
    {
        _sending.Clear();
        using (_gate.Hold())
        {
            _pending.Clear();
            return _isOpen = greeting == _greeting;
        }
    }

    /// <summary>Closes the way; what waits is dropped. Any thread.</summary>
    public void Close()
    {
        using (_gate.Hold())
        {
            _isOpen = false;
            _pending.Clear();
        }
    }

    /// <summary>Loop thread. Copies the frame, or drops it.</summary>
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

    /// <summary>Loop thread. Runs the sender here, unless it is busy: a write does not block.</summary>
    public void Flush()
    {
        if (!_isUnflushed) return;
        _isUnflushed = false;
        _work.SetAndRun();
    }

    /// <summary>Has the sender look up, whether there is something to send or not. Any thread.</summary>
    public void Wake() => _work.Set();

    /// <summary>Completes after a flush or a wake-up. The sender's task.</summary>
    public ValueTask WaitAsync() => _work.WaitAsync();

    /// <summary>What is sent next; valid until this is called again. The sender's task.</summary>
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

    /// <summary>Frames side by side in arrays of the pool's, all of one size: the pool would keep arrays of every size that one had grown through.</summary>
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
