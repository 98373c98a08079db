using System.Collections.Concurrent;

namespace DEngine.Storage.Pages;

/// <summary>
/// Decides which values in pages also stay in memory: the most recently written or read ones, evicted first in, first out. Written values stay in their slabs,
/// and the cache only reports the address up to which the writer may evict them. Values that were read back from a page are held in the cache itself.
/// Thread-safe.
/// </summary>
/// <param name="bytesMax">The limit for written and read values together.</param>
internal sealed class ValueCache(long bytesMax)
{
    /// <summary>The memory overhead of an entry, in addition to its value.</summary>
    private const int EntryBytes = 128;

    /// <summary>Written values enter the queue in runs of about the cache size divided by this number.</summary>
    private const int RunSizeDivisor = 64;

    private readonly ConcurrentDictionary<long, ReadOnlyMemory<byte>> _read = new();

    /// <summary>The eviction queue. Each entry is either a value that was read, or a run of written values that ends before the entry's address.</summary>
    private readonly ConcurrentQueue<(long Address, long Bytes, bool IsRun)> _entries = new();

    private long _bytesMax = bytesMax;
    private long _bytes;
    private long _evictedBelow;

    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>All live versions below this address are in pages, so their slabs no longer need to hold their values.</summary>
    public long EvictedBelow => Volatile.Read(ref _evictedBelow);

    private long BytesMax => Volatile.Read(ref _bytesMax);

    /// <summary>Changes the limit, and evicts what exceeds it.</summary>
    public void Limit(long bytes)
    {
        if (bytes == BytesMax) return;
        Volatile.Write(ref _bytesMax, bytes);
        Evict(Bytes - bytes);
    }

    public bool TryFind(long address, out ReadOnlyMemory<byte> value) => _read.TryGetValue(address, out value);

    public void AddRead(long address, ReadOnlyMemory<byte> value)
    {
        if (_read.TryAdd(address, value)) Add(address, value.Length, isRun: false);
    }

    /// <param name="page">A page that has just been written from values that are in slabs.</param>
    /// <param name="endAddress">The address below which all live versions have been written.</param>
    public void AddWritten(Page page, long endAddress)
    {
        int start = 0;
        for (int slot = 1; slot < page.Slots; slot++)
        {
            if (page.OffsetOf(slot) - start <= BytesMax / RunSizeDivisor) continue;
            Add(page.AddressOf(slot), page.OffsetOf(slot) - start, isRun: true);
            start = page.OffsetOf(slot);
        }

        Add(endAddress, page.OffsetOf(page.Slots) - start, isRun: true);
    }

#pragma warning disable RS0030 // Readers fill the cache too.
    /// <summary>Adds an entry. Each caller evicts only for the bytes that it adds, so that a reader does not pay for a whole page.</summary>
    private void Add(long address, long valueBytes, bool isRun)
    {
        long bytes = EntryBytes + valueBytes;
        _entries.Enqueue((address, bytes, isRun));
        Evict(Math.Min(bytes, Interlocked.Add(ref _bytes, bytes) - BytesMax));
    }

    private void Evict(long excess)
    {
        while (excess > 0 && _entries.TryDequeue(out (long Address, long Bytes, bool IsRun) oldest))
        {
            if (!oldest.IsRun) _ = _read.TryRemove(oldest.Address, out _);
            for (long below; oldest.IsRun && (below = EvictedBelow) < oldest.Address;)
                _ = Interlocked.CompareExchange(ref _evictedBelow, oldest.Address, below);
            excess = Math.Min(excess - oldest.Bytes, Interlocked.Add(ref _bytes, -oldest.Bytes) - BytesMax);
        }
    }
#pragma warning restore RS0030
}
