using DEngine.Core.Memory;
using DEngine.Core.Nodes;

namespace DEngine.Runtime.EventLoop;

/// <summary>The kinds of memory that clients can hold indefinitely, so that a node can limit them only by rejection or eviction.</summary>
internal enum HeapUse
{
    Connections,

    /// <summary>HTTP/2 calls that end without the client's help.</summary>
    Calls,

    /// <summary>HTTP/2 calls that stay open, such as watches.</summary>
    Streams,

    /// <summary>Wide HTTP/2 flow-control windows.</summary>
    Windows,
}

/// <summary>
/// Applies a node's <see cref="HeapPlan"/>. It tracks the memory that clients hold, and publishes the limits that follow from that and from the store's size.
/// Thread-safe.
/// </summary>
internal sealed class HeapAccount(HeapPlan plan)
{
    /// <summary>Flow-control windows get at most the clients' memory divided by this number, because a connection works without a wide one.</summary>
    private const int WindowsDivisor = 4;

    /// <summary>Dividing the heap allocates, so it does not happen in every pass.</summary>
    private static readonly TimeSpan UpdateInterval = TimeSpan.FromMilliseconds(50);

    private static readonly TimeSpan RecountInterval = TimeSpan.FromSeconds(1);

    private readonly long[] _held = new long[Enum.GetValues<HeapUse>().Length];
    private readonly Action<long>?[] _evictors = new Action<long>?[Enum.GetValues<HeapUse>().Length];
    private volatile HeapShares _shares = plan.Divide(default);
    private TimeSpan _updateAt;
    private TimeSpan _recountAt;
    private volatile bool _isRecounting;

    /// <inheritdoc cref="HeapShares.BufferFactor"/>
    public double BufferFactor => _shares.BufferFactor;

    /// <inheritdoc cref="HeapShares.HalfOpenCalls"/>
    public int HalfOpenCallsMax => _shares.HalfOpenCalls;

    /// <summary>Measures <see cref="HeapUse.Connections"/>, because nothing reports that a connection has closed. Set it before the loop starts.</summary>
    public Func<long>? MeasureConnections { get; set; }

    private long HeldBytes
    {
        get
        {
            long bytes = 0;
            for (int use = 0; use < _held.Length; use++) bytes += Volatile.Read(ref _held[use]);
            return bytes;
        }
    }

    /// <summary>
    /// Returns the most bytes that the given uses can hold together now, if the other uses keep what they have. It does not apply to
    /// <see cref="HeapUse.Windows"/>.
    /// </summary>
    public long LimitOf(params ReadOnlySpan<HeapUse> uses)
    {
        HeapShares shares = _shares;
        long bytes = shares.ClientBytes - HeldBytes;
        foreach (HeapUse use in uses) bytes += Volatile.Read(ref _held[(int)use]);
        return Math.Max(bytes, uses.Length * shares.ReservedBytes);
    }

    /// <summary>Adds bytes to a use, whether they fit or not. The caller releases them by passing a negative number.</summary>
    /// <returns>By how many bytes this use now exceeds its limit; 0 or less if it fits.</returns>
    public long Add(HeapUse use, long bytes) => ExcessOf(use, Interlocked.Add(ref _held[(int)use], bytes));

    /// <summary>Sets the total of a use, for a caller that knows the total. Returns the excess, as <see cref="Add"/> does.</summary>
    public long Set(HeapUse use, long bytes)
    {
        Volatile.Write(ref _held[(int)use], bytes);
        return ExcessOf(use, bytes);
    }

    /// <summary>Registers the callback with which <see cref="EvictExcess"/> reclaims memory from a use.</summary>
    /// <param name="use">The use to reclaim memory from.</param>
    /// <param name="evict">Evicts enough holders to free at least the given number of bytes.</param>
    public void SetEvictor(HeapUse use, Action<long> evict) => Volatile.Write(ref _evictors[(int)use], evict);

    /// <summary>Periodically updates the limits and schedules a recount. Call it only on the event loop.</summary>
    public void OnPass(Node node, TimeSpan now)
    {
        if (now < _updateAt || node.Memory.Budget is not { } budget) return;
        _updateAt = now + UpdateInterval;
        if (now >= _recountAt && !_isRecounting)
        {
            // Counting and closing connections takes their lock, which the loop must not wait for.
            (_recountAt, _isRecounting) = (now + RecountInterval, true);
            _ = ThreadPool.UnsafeQueueUserWorkItem(static account => account.Recount(), this, preferLocal: false);
        }

        // While a snapshot is installed, a store that will be released is not counted, because it shares the memory reserved for the incoming one.
        bool isInstalling = node.Lag.Stage is LagStage.ReceivesState or LagStage.BuildsState;
        long storeBytes = isInstalling && node.ReleasesStoreToInstall ? 0 : node.Memory.DataBytes + node.Memory.HistoryExcessBytes;
        Update(new HeapLoad(
            storeBytes + (plan.DataBytes - budget.DataBytes),
            Peers: Math.Max(0, node.Raft.Membership.Members.Length - 1),
            IsInstalling: isInstalling));
        node.Memory.SetBufferFactor(BufferFactor);
    }

    /// <summary>Divides the heap again, for this load and what clients hold now.</summary>
    public void Update(HeapLoad load) => _shares = plan.Divide(load with { ClientBytes = HeldBytes });

    /// <summary>
    /// Reclaims memory that clients were given before the store grew. Each use loses the same fraction of what it holds above its guaranteed share. A use
    /// without an evictor either ends by itself or is limited by the operator, so what it holds above its share does not cause other uses to be evicted.
    /// </summary>
    public void EvictExcess()
    {
        HeapShares shares = _shares;
        Span<long> above = stackalloc long[_held.Length];
        long excess = -shares.AllClientBytes, allAbove = 0;
        for (int use = 0; use < _held.Length; use++)
        {
            long held = Volatile.Read(ref _held[use]);
            long guaranteed = Math.Min(held, (HeapUse)use == HeapUse.Windows ? shares.ClientBytes / WindowsDivisor : shares.ReservedBytes);
            above[use] = Volatile.Read(ref _evictors[use]) is null ? 0 : held - guaranteed;
            allAbove += above[use];
            excess += guaranteed + above[use];
        }

        for (int use = 0; use < _held.Length && excess > 0; use++)
        {
            if (above[use] > 0) _evictors[use]!((long)Math.Ceiling((double)excess / allAbove * above[use]));
        }
    }

    private void Recount()
    {
        if (MeasureConnections is { } measure) _ = Set(HeapUse.Connections, measure());
        EvictExcess();
        _isRecounting = false;
    }

    private long ExcessOf(HeapUse use, long useBytes)
    {
        HeapShares shares = _shares;
        long excess = HeldBytes - shares.ClientBytes;
        return use == HeapUse.Windows ? Math.Max(excess, useBytes - (shares.ClientBytes / WindowsDivisor)) : Math.Min(excess, useBytes - shares.ReservedBytes);
    }
}
