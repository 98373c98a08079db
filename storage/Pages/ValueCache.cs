using System.Collections.Concurrent;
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

    private readonly ConcurrentQueue<(KeyValueRecord Record, ulong Digest)> _entries = new();
    private long _bytes;

    public long Bytes => Volatile.Read(ref _bytes);

    public KeyValueRecord? Find(long address) => pages.Find(address, out int slot)?.CachedAt(slot);

#pragma warning disable RS0030 // Readers fill the cache too.
    /// <param name="record">Has its value, and is in a durable page.</param>
    /// <param name="digest">The record's.</param>
    public void Add(KeyValueRecord record, ulong digest)
    {
        pages.Find(record.Address, out int slot)?.SetCached(slot, record);
        _entries.Enqueue((record, digest));
        for (long bytes = Interlocked.Add(ref _bytes, BytesOf(record)); bytes > bytesMax && _entries.TryDequeue(out (KeyValueRecord Record, ulong Digest) oldest);)
        {
            oldest.Record.Evict(oldest.Digest);
            if (pages.Find(oldest.Record.Address, out slot) is { } page && page.CachedAt(slot) == oldest.Record) page.SetCached(slot, null);
            bytes = Interlocked.Add(ref _bytes, -BytesOf(oldest.Record));
        }
    }
#pragma warning restore RS0030

    private static long BytesOf(KeyValueRecord record) => EntryBytes + record.KeyLength + (long)record.ValueLength;
}
