using DEngine.Runtime.EventLoop;

namespace DEngine.Network.Limits;

/// <summary>
/// Limits the memory that clients may hold on a node at the same time: long requests while they arrive, and long responses until they have been read (S3).
/// Thread-safe.
/// </summary>
/// <param name="bytesMax">The limit for all holders together. A single holder may exceed it if there is no other.</param>
internal sealed class ByteBudget(long bytesMax)
{
    /// <summary>The number of bytes that a connection may hold without drawing on the budget. The number of connections is limited separately.</summary>
    public const int FreeBytes = 8 << 10;

    private long _held;
    private long _rejections;

    /// <summary>Gets the number of bytes that are currently held.</summary>
    public long Held => Volatile.Read(ref _held);

    /// <summary>The account that shrinks the limit under memory pressure, or null if the limit is constant.</summary>
    internal HeapAccount? Heap { get; set; }

    /// <summary>The current limit.</summary>
    internal long BytesMax => Heap is { } heap ? (long)(bytesMax * heap.BufferFactor) : bytesMax;

    /// <summary>The number of times that a request for memory was rejected.</summary>
    internal long Rejections => Volatile.Read(ref _rejections);

    /// <summary>Returns whether a new holder would currently be granted this many bytes.</summary>
    public bool HasRoomFor(long bytes) => bytes <= FreeBytes || Held is var held && (held == 0 || held + bytes <= BytesMax) || Reject();

    /// <summary>Changes the amount that one holder has. A reduction always succeeds.</summary>
    /// <param name="share">
    /// The holder's current amount, which the holder stores. It is 0 at first, and must be passed to <see cref="Release"/> at the end.
    /// </param>
    /// <param name="bytes">The number of bytes that the holder needs from now on.</param>
    /// <returns>False if the budget does not allow it, in which case the holder keeps its previous amount.</returns>
    public bool TryHold(ref long share, long bytes)
    {
        long wanted = bytes <= FreeBytes ? 0 : bytes;
        while (wanted != share)
        {
            long held = Held;
            if (wanted > share && held != share && held - share + wanted > BytesMax) return Reject();
            if (Interlocked.CompareExchange(ref _held, held - share + wanted, held) == held) share = wanted;
        }

        return true;
    }

    /// <summary>Releases everything that a holder has.</summary>
    public void Release(ref long share) => TryHold(ref share, 0);

    private bool Reject()
    {
        Interlocked.Increment(ref _rejections);
        return false;
    }
}
