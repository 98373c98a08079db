using System.Diagnostics.CodeAnalysis;
using System.Net.Security;
using DEngine.Protocol.Wire.Frames;
using DEngine.Threads;

namespace DEngine.Connection;

/// <summary>
/// Collects the frames of a client's connection, and sends them together. A single caller sends on its own thread. With many callers, sending goes through the
/// thread pool's global queue, which lets the others add their requests first. A thread that is started on demand sends when the pool is slow or the socket is
/// full, so no caller ever blocks here.
/// </summary>
/// <param name="wire">The socket's stream, which is interrupted when a write fails.</param>
/// <param name="frames">The socket's stream, or the TLS stream over it.</param>
/// <param name="frameBytesMax">The maximum size of a complete frame.</param>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore never creates a wait handle.")]
internal sealed class RequestSender(DirectStream wire, Stream frames, int frameBytesMax) : IThreadPoolWorkItem
{
    private const int PieceBytes = 256 << 10;

    private static readonly TimeSpan PoolStallThreshold = TimeSpan.FromMilliseconds(5);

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

    /// <summary>Whether a thread currently owns the stream. That thread sends until nothing is pending.</summary>
    private bool _isSending;

    public Lock Gate { get; } = new();

    /// <summary>The frames that are waiting to be sent. They are guarded by the lock.</summary>
    public FrameBuffer Pending { get; private set; } = new(frameBytesMax);

    public bool IsClosed { get; private set; }

    /// <summary>Sends the pending frames, or schedules them to be sent. The caller must not hold the lock.</summary>
    public void Flush(bool isOnlyCaller)
    {
        lock (Gate)
        {
            if (_isSending || IsClosed) return;
            if (!isOnlyCaller || Pending.Length > PieceBytes)
            {
                SendLater();
                return;
            }

            _isSending = true;
        }

        Send(mayBlock: false);
    }

    /// <summary>Signals to the remote side, after the pending frames, that nothing more will be sent.</summary>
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
        _poolCheck.Change(PoolStallThreshold, Timeout.InfiniteTimeSpan);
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

    /// <summary>Hands sending over to the dedicated thread. The caller must hold the lock.</summary>
    private void HandToThread()
    {
        if (!_hasThread) DedicatedThread.Start("dengine-send", SendOnThread);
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
