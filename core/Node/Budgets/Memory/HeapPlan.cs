namespace DEngine.Core.Memory;

/// <summary>
/// Divides the heap among all parts of a node, so that their limits add up to no more than the heap. The store's state comes first, because its limit never
/// shrinks. Open connections and calls come second. Buffers and caches get the rest: they all shrink by the same factor when their full sizes do not fit.
/// </summary>
internal sealed record HeapPlan
{
    /// <summary>The memory that Kestrel holds for an HTTP/2 call that has received its response before its client ended the request.</summary>
    public const int HalfOpenCallBytes = 5 << 10;

    public const int HalfOpenCallsLimit = 4096;

    /// <summary>The factor changes in steps, so that it does not follow every request.</summary>
    private const int FactorSteps = 32;

    private const double FactorMin = 1.0 / 16;

    /// <summary>Half-open calls get at most the memory that the state leaves, divided by this number.</summary>
    private const int HalfOpenDivisor = 6;

    /// <summary>
    /// Clients get at least the usable heap divided by this number, even if the store is above its limit, because they must be able to empty it.
    /// </summary>
    private const int ClientMinimumDivisor = 128;

    /// <summary>The minimum memory for clients, which applies to a very small heap.</summary>
    private const long ClientBytesMin = 3 << 20;

    /// <summary>
    /// Connections, short calls and streams each have a reserve of the clients' memory divided by this number, so that none of them starves the others.
    /// </summary>
    private const int ReserveDivisor = 12;

    /// <summary>The heap, less the headroom for the garbage collector and the runtime.</summary>
    public required long UsableBytes { get; init; }

    /// <summary>The memory for history, the queues and requests that are being received, whose limits are constant.</summary>
    public required long FixedBytes { get; init; }

    /// <summary>The memory for received frames that wait for the event loop, if the node has peers.</summary>
    public required long PeerInboxBytes { get; init; }

    /// <summary>The memory for the frames that wait to be sent to one peer.</summary>
    public required long BytesPerPeer { get; init; }

    /// <summary>The full sizes of all buffers and caches that shrink by <see cref="HeapShares.BufferFactor"/>.</summary>
    public required long BufferBytes { get; init; }

    /// <summary>The data limit before an embedding application or FASTER has taken a part of it.</summary>
    public required long DataBytes { get; init; }

    /// <summary>The memory for the leader's store while a follower installs it, including a burst of history.</summary>
    public required long IncomingStoreBytes { get; init; }

    public HeapShares Divide(in HeapLoad load)
    {
        // A follower that installs a snapshot exchanges frames only with the leader.
        int peers = load.IsInstalling ? 1 : load.Peers;
        long availableBytes = UsableBytes - FixedBytes - load.StateBytes - (load.IsInstalling ? IncomingStoreBytes : 0)
            - (peers == 0 ? 0 : PeerInboxBytes + (peers * BytesPerPeer));
        long clientsMin = Math.Max(ClientBytesMin, UsableBytes / ClientMinimumDivisor);
        int halfOpenCalls = (int)Math.Min(HalfOpenCallsLimit, Math.Max(availableBytes, clientsMin) / HalfOpenDivisor / HalfOpenCallBytes);
        availableBytes -= (long)halfOpenCalls * HalfOpenCallBytes;

        long clients = Math.Max(clientsMin, availableBytes - (long)(BufferBytes * FactorMin));
        double factor = Math.Clamp(Math.Floor((double)(availableBytes - load.ClientBytes) / BufferBytes * FactorSteps) / FactorSteps, FactorMin, 1);
        return new HeapShares(factor, clients - (HeapShares.ReservedUses * (clients / ReserveDivisor)), clients / ReserveDivisor, halfOpenCalls);
    }
}

/// <summary>The memory that a node uses and cannot shrink.</summary>
/// <param name="StateBytes">The data, the history beyond its own share, and what an application has taken of the data limit.</param>
/// <param name="Peers">The number of other members in the cluster.</param>
/// <param name="IsInstalling">Whether the node is receiving the leader's state.</param>
/// <param name="ClientBytes">The memory in use for open connections, calls and wide flow-control windows.</param>
internal readonly record struct HeapLoad(long StateBytes, int Peers = 0, bool IsInstalling = false, long ClientBytes = 0);

/// <summary>The limits that a <see cref="HeapPlan"/> gives for a <see cref="HeapLoad"/>.</summary>
/// <param name="BufferFactor">The fraction of its full size that each buffer and cache may use. It is at most 1.</param>
/// <param name="ClientBytes">The combined limit for open connections, calls and wide flow-control windows.</param>
/// <param name="ReservedBytes">What connections, short calls and streams may each hold even if <paramref name="ClientBytes"/> is used up.</param>
/// <param name="HalfOpenCalls">The maximum number of HTTP/2 calls that have received their response before their clients ended the request.</param>
internal sealed record HeapShares(double BufferFactor, long ClientBytes, long ReservedBytes, int HalfOpenCalls)
{
    /// <summary>The number of uses that have a reserve: connections, short calls and streams.</summary>
    public const int ReservedUses = 3;

    /// <summary>The most that clients can be given under these limits.</summary>
    public long AllClientBytes => ClientBytes + (ReservedUses * ReservedBytes);
}
