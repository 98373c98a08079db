using System.Diagnostics.CodeAnalysis;
using System.Net.Security;
using DEngine.Protocol.Wire.Frames;
using DEngine.Threads;

namespace DEngine.Connection;

/// <summary>
/// Gathers the frames of a client's connection, and sends them together. A lone caller sends on its own thread. With many callers the pool's common queue lets
/// the others add their requests first. A thread that is started on demand sends when the pool is late or the socket is full, so no caller ever blocks here.
/// </summary>
/// <param name="wire">Interrupted when a write fails.</param>
/// <param name="frames">The wire, or TLS over it.</param>
/// <param name="frameBytesMax">Largest whole frame.</param>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore never makes a handle.")]
internal sealed class RequestSender(DirectStream wire, Stream frames, int frameBytesMax) : IThreadPoolWorkItem
{
    private const int PieceBytes = 256 << 10;

    private static readonly TimeSpan PoolPatience = TimeSpan.FromMilliseconds(5);

    private readonly SemaphoreSlim _threadWork = new(0);
    private FrameBuffer _sending = new(frameBytesMax);
    private int _sentBytes;
    private ITimer? _poolCheck;
    private long _poolTurns;
    private long _poolTurnsChecked;
    private bool _isQueued;
    private bool _isChecking;
    private bool _isPoolLate;
    private bool _hasThread;
    private bool _isEnding;

    /// <summary>One thread has the stream, and sends until nothing is pending.</summary>
    private bool _isSending;

    public Lock Gate { get; } = new();

    /// <summary>Under the gate.</summary>
    public FrameBuffer Pending { get; private set; } = new(frameBytesMax);

    public bool IsClosed { get; private set; }

    /// <summary>Has what is pending sent. Not under the gate.</summary>
    public void Flush(bool isAlone)
    {
        lock (Gate)
        {
            if (_isSending || IsClosed) return;
            if (!isAlone || Pending.Length > PieceBytes)
            {
                SendLater();
                return;
            }

            _isSending = true;
        }

        Send(mayBlock: false);
    }

    /// <summary>Tells the other side, behind what is pending, that nothing more is sent.</summary>
    public void End()
    {
        lock (Gate)
        {
            _isEnding = true;
            if (!_isSending && !IsClosed) HandToThread();
        }
    }

    public void Close()
    {
        lock (Gate) IsClosed = true;
        wire.Interrupt();
        _threadWork.Release();
    }

    void IThreadPoolWorkItem.Execute()
    {
        lock (Gate)
        {
            (_isQueued, _isPoolLate) = (false, false);
            _poolTurns++;
            if (_isSending || IsClosed) return;
            _isSending = true;
        }

        Send(mayBlock: false);
    }

    private void SendLater()
    {
        if (_isPoolLate) HandToThread();
        if (_isQueued) return;
        _isQueued = ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        if (!_isChecking) CheckPoolLater();
    }

    private void CheckPoolLater()
    {
        (_isChecking, _poolTurnsChecked) = (true, _poolTurns);
        _poolCheck ??= TimerThread.Shared.CreateTimer(_ => CheckPool(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _poolCheck.Change(PoolPatience, Timeout.InfiniteTimeSpan);
    }

    private void CheckPool()
    {
        lock (Gate)
        {
            _isChecking = false;
            if (!_isQueued || IsClosed) return;
            _isPoolLate = _poolTurns == _poolTurnsChecked;
            if (!_isPoolLate) CheckPoolLater();
            else if (!_isSending) HandToThread();
        }
    }

    /// <summary>Under the gate.</summary>
    private void HandToThread()
    {
        if (!_hasThread) OwnThread.Start("dengine-send", SendOnThread);
        (_hasThread, _isSending) = (true, true);
        _threadWork.Release();
    }

    private void SendOnThread()
    {
        for (_threadWork.Wait(); !IsClosed; _threadWork.Wait()) Send(mayBlock: true);
    }

    private void Send(bool mayBlock)
    {
        try
        {
            while (true)
            {
                if (mayBlock) wire.Drain();
                lock (Gate)
                {
                    if (IsClosed) return;
                    if (!mayBlock && (wire.HasBacklog || _isEnding))
                    {
                        HandToThread();
                        return;
                    }

                    if (_sentBytes == _sending.Length && !TakePending())
                    {
                        if (_isEnding) break;
                        _isSending = false;
                        return;
                    }
                }

                ReadOnlySpan<byte> piece = _sending.WrittenMemory.Span.Slice(_sentBytes, Math.Min(PieceBytes, _sending.Length - _sentBytes));
                _sentBytes += piece.Length;
                frames.Write(piece);
            }

            (frames as SslStream)?.ShutdownAsync().GetAwaiter().GetResult();
            wire.Drain();
            wire.EndSending();
        }
        catch (Exception error) when (error is not OutOfMemoryException)
        {
            // The reader finds the connection closed, and reports it.
            Close();
        }
    }

    private bool TakePending()
    {
        _sending.Reset();
        (Pending, _sending, _sentBytes) = (_sending, Pending, 0);
        return _sending.Length > 0;
    }
}
