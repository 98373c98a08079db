using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Storage.Pages;

/// <summary>
/// The versions whose values are on disk and in memory, oldest first. The value stays in its record, so a hit costs nothing where the index has that record; a
/// packed version finds it through its page. One that is read often is read from disk once in each round of the queue. Any thread.
/// </summary>
internal sealed class ValueCache(PageList pages, long bytesMax)
{
    /// <summary>A dead version's record stays here too.</summary>
    private const int EntryBytes = 160;

    /// <summary>So many are evicted together, so that their cache misses overlap.</summary>
    private const int EvictedMax = 16;

    private readonly ConcurrentQueue<KeyValueRecord> _entries = new();
    private long _bytes;

    public long Bytes => Volatile.Read(ref _bytes);

    public KeyValueRecord? Find(long address) => pages.Find(address, out int slot)?.CachedAt(slot);

    /// <param name="record">Has its value, and is in a durable page.</param>
    public void Add(KeyValueRecord record)
    {
        pages.Find(record.Address, out int slot)?.SetCached(slot, record);
        _entries.Enqueue(record);
        Grow(BytesOf(record));
    }

    /// <param name="page">Has just been written.</param>
    /// <param name="versions">Those of its slots, with their values.</param>
    public void Add(Page page, List<KeyValueRecord> versions)
    {
        long bytes = 0;
        for (int slot = 0; slot < versions.Count; slot++)
        {
            if (versions[slot] is not { HasLongValue: true } record) continue;
            page.SetCached(slot, record);
            _entries.Enqueue(record);
            bytes += BytesOf(record);
        }

        Grow(bytes);
    }

    private static long BytesOf(KeyValueRecord record) => EntryBytes + record.KeyLength + (long)record.ValueLength;

#pragma warning disable RS0030 // Readers fill the cache too.
    /// <summary>Each caller makes room for its own bytes only, so a reader does not evict for a page.</summary>
    private void Grow(long bytes)
    {
        var evicted = default(Batch);
        for (long excess = Math.Min(bytes, Interlocked.Add(ref _bytes, bytes) - bytesMax); excess > 0;)
        {
            (int count, long freed) = (0, 0);
            for (; count < EvictedMax && freed < excess && _entries.TryDequeue(out KeyValueRecord? oldest); count++)
            {
                KeyValueRecord.PrefetchFields(oldest.Previous);
                (evicted[count], freed) = (oldest, freed + BytesOf(oldest));
            }

            if (count == 0) return;
            excess = Math.Min(excess - freed, Interlocked.Add(ref _bytes, -freed) - bytesMax);
            foreach (KeyValueRecord record in evicted[..count]) record.Previous?.PrefetchLength();
            foreach (KeyValueRecord record in evicted[..count])
            {
                record.Evict();
                if (pages.Find(record.Address, out int slot) is { } page && page.CachedAt(slot) == record) page.SetCached(slot, null);
            }
        }
    }
#pragma warning restore RS0030

    [InlineArray(EvictedMax)]
    private struct Batch
    {
        private KeyValueRecord _first;
    }
}
