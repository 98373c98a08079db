using System.Collections.Concurrent;

namespace DEngine.Storage.Pages;

/// <summary>
/// A thread-safe table of items keyed by address. It keeps its own count, so that a lookup in an empty table costs one load, however large the table has been.
/// </summary>
internal sealed class AddressTable<TNote>
    where TNote : class
{
    private readonly ConcurrentDictionary<long, TNote> _items = new();
    private int _count;

    public int Count => Volatile.Read(ref _count);

    public IEnumerable<TNote> All => Count == 0 ? [] : _items.Select(static pair => pair.Value);

    public TNote? Find(long address) => Count == 0 ? null : _items.GetValueOrDefault(address);

#pragma warning disable RS0030 // Reader threads also detect corruption.
    /// <returns>False if the address already has an item, which is kept.</returns>
    public bool TryAdd(long address, TNote item)
    {
        // Increment first, so that the count is never less than the number of items.
        Interlocked.Increment(ref _count);
        if (_items.TryAdd(address, item)) return true;
        Interlocked.Decrement(ref _count);
        return false;
    }

    public void Remove(long address)
    {
        if (Count > 0 && _items.TryRemove(address, out _)) Interlocked.Decrement(ref _count);
    }
#pragma warning restore RS0030
}
