using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using DEngine.Network.Limits;
using DEngine.Runtime.EventLoop;

namespace DEngine.Network.Responses;

/// <summary>
/// The memory pool for a node's long responses. A share is the memory of one response's buffer. The pool holds only data that can be read from the
/// store again, so it reclaims the oldest share when it needs space for another. As a result, no response waits for another response's client, and
/// none is aborted. Thread-safe.
/// </summary>
/// <param name="bytesMax">The limit on the total size of all shares. A single share may exceed it.</param>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore that is only awaited has no handle.")]
internal sealed class ResponseMemoryPool(long bytesMax)
{
    public const int PieceBytesMax = 64 << 10;

    /// <summary>The <see cref="Lender"/> gets the limit divided by this number, in addition to the limit.</summary>
    public const int LenderDivisor = 4;

    /// <summary>A share up to this size does not wait behind larger ones.</summary>
    private const int ShortBytesMax = 128 << 10;

    /// <summary>
    /// The spare buffer is reused only if it is at most this many times the requested size, so that it does not use up other responses' budget.
    /// </summary>
    private const int SpareFactorMax = 2;

    private const int PieceBytesMin = 8 << 10;

    /// <summary>
    /// How long a share is protected from waiting responses, which is enough for an active client to read a value. Without it, responses that do not fit in the
    /// pool together would read their values again for each piece.
    /// </summary>
    private static readonly TimeSpan ShareProtectionTime = TimeSpan.FromMilliseconds(50);

    private static readonly TimeSpan CapacityPollInterval = TimeSpan.FromMilliseconds(2);

    private readonly Lock _gate = new();
    private readonly SemaphoreSlim _queue = new(1);

    /// <summary>Lets responses whose share was reclaimed into the queue one at a time, so that slow clients do not hold up the others.</summary>
    private readonly SemaphoreSlim _slowQueue = new(1);
    private readonly LinkedList<Share> _oldestFirst = [];

    /// <summary>
    /// The buffer that was sent last, for reuse. Only a full garbage collection frees a large array, so allocating one for each value would pile them up. The
    /// reference is weak, so that a full collection frees this buffer too.
    /// </summary>
    private readonly WeakReference<byte[]?> _spare = new(null);
    private long _heldBytes;
    private int _untakenPieces;

    /// <summary>
    /// The number of bytes that a response passes to its connection at a time. These bytes cannot be reclaimed, so pieces are small while many are waiting for
    /// their clients.
    /// </summary>
    public int PieceBytes => (long)Volatile.Read(ref _untakenPieces) * PieceBytesMax < Lender.BytesMax ? PieceBytesMax : PieceBytesMin;

    /// <summary>The budget from which every <see cref="ResponseMemoryLoan"/> of the front end borrows.</summary>
    public ByteBudget Lender { get; } = new(bytesMax / LenderDivisor);

    /// <inheritdoc cref="ByteBudget.Heap"/>
    public HeapAccount? Heap
    {
        get => Lender.Heap;
        set => Lender.Heap = value;
    }

    public void OnPieceSent() => Interlocked.Increment(ref _untakenPieces);

    public void OnPieceTaken() => Interlocked.Decrement(ref _untakenPieces);

    /// <summary>Returns an array for a share. The array is not cleared.</summary>
    public byte[] ArrayOf(int bytesMin)
    {
        lock (_gate)
        {
            if (_spare.TryGetTarget(out byte[]? spare) && spare.Length >= bytesMin && spare.Length <= (long)bytesMin * SpareFactorMax)
            {
                _spare.SetTarget(null);
                return spare;
            }
        }

        return GC.AllocateUninitializedArray<byte>(bytesMin);
    }

    /// <summary>Keeps the array of a share for reuse, once its holder no longer reads it.</summary>
    public void Recycle(ReadOnlyMemory<byte> sent)
    {
        if (sent.IsEmpty || !MemoryMarshal.TryGetArray(sent, out ArraySegment<byte> part)) return;
        lock (_gate) _spare.SetTarget(part.Array);
    }

    /// <summary>Takes a share immediately, reclaiming older ones if necessary.</summary>
    public Share Take(long bytes) => TryTake(bytes, TimeSpan.Zero)!;

    /// <summary>Waits in the queue until there is enough free memory, or the shares that occupy it may be reclaimed.</summary>
    public async ValueTask<Share> TakeAsync(long bytes, CancellationToken cancellationToken)
    {
        if (bytes <= ShortBytesMax) return Take(bytes);
        await _queue.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            while (true)
            {
                if (TryTake(bytes, ShareProtectionTime) is { } share) return share;
                await Task.Delay(CapacityPollInterval, cancellationToken).ConfigureAwait(false);
            }
        }
        finally
        {
            _queue.Release();
        }
    }

    /// <summary>Like <see cref="TakeAsync"/>, but for a response whose share was reclaimed because its client was too slow.</summary>
    public async ValueTask<Share> TakeAgainAsync(long bytes, CancellationToken cancellationToken)
    {
        if (bytes <= ShortBytesMax) return Take(bytes);
        await _slowQueue.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            return await TakeAsync(bytes, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            _slowQueue.Release();
        }
    }

    private Share? TryTake(long bytes, TimeSpan turn)
    {
        lock (_gate)
        {
            if (!TryFree(bytes, turn)) return null;
            Share share = new(this);
            Add(share, bytes);
            return share;
        }
    }

    private bool TryFree(long bytes, TimeSpan turn)
    {
        while (_heldBytes + bytes > Lender.BytesMax * LenderDivisor && _oldestFirst.First?.Value is { } oldest)
        {
            if (Stopwatch.GetElapsedTime(oldest.TakenAt) < turn) return false;
            Remove(oldest);
        }

        return true;
    }

    private void Add(Share share, long bytes)
    {
        (share.Place, share.HeldBytes, share.TakenAt) = (_oldestFirst.AddLast(share), bytes, Stopwatch.GetTimestamp());
        _heldBytes += bytes;
    }

    private void Remove(Share share)
    {
        if (share.Place is null) return;
        _oldestFirst.Remove(share.Place);
        _heldBytes -= share.HeldBytes;
        (share.Place, share.Content) = (null, default);
    }

    /// <summary>The memory for one buffer. Its holder must keep no reference to that buffer while it waits.</summary>
    internal sealed class Share(ResponseMemoryPool pool) : IDisposable
    {
        /// <summary>The content, which is empty if nothing has been stored yet, or the memory has been reclaimed.</summary>
        public ReadOnlyMemory<byte> Bytes
        {
            get
            {
                lock (pool._gate) return Content;
            }
        }

        internal LinkedListNode<Share>? Place { get; set; }

        internal ReadOnlyMemory<byte> Content { get; set; }

        internal long HeldBytes { get; set; }

        internal long TakenAt { get; set; }

        /// <summary>
        /// Stores the content, and restarts the period in which the share is protected. The buffer may be larger than the size that was reserved.
        /// </summary>
        /// <returns>The same bytes.</returns>
        public ReadOnlyMemory<byte> Keep(ReadOnlyMemory<byte> content)
        {
            int bytes = MemoryMarshal.TryGetArray(content, out ArraySegment<byte> part) ? part.Array!.Length : content.Length;
            lock (pool._gate)
            {
                pool.Remove(this);
                _ = pool.TryFree(bytes, TimeSpan.Zero);
                pool.Add(this, bytes);
                return Content = content;
            }
        }

        public void Dispose()
        {
            lock (pool._gate) pool.Remove(this);
        }
    }
}
