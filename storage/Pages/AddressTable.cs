using System.Collections.Concurrent;

namespace DEngine.Storage.Pages;

/// <summary>Notes by address. It has a count of its own, so that an empty table costs one load, however large it has been. Any thread.</summary>
internal sealed class AddressTable<TNote>
    where TNote : class
{
    private readonly ConcurrentDictionary<long, TNote> _notes = new();
    private int _count;

    public int Count => Volatile.Read(ref _count);

    public IEnumerable<TNote> All => Count == 0 ? [] : _notes.Select(static pair => pair.Value);

    public TNote? Find(long address) => Count == 0 ? null : _notes.GetValueOrDefault(address);

#pragma warning disable RS0030 // Readers find damage too.
    /// <returns>False: the address has a note already, which stays.</returns>
    public bool TryAdd(long address, TNote note)
    {
        // Counted first, so that the count is never below the entries.
        Interlocked.Increment(ref _count);
        if (_notes.TryAdd(address, note)) return true;
        Interlocked.Decrement(ref _count);
        return false;
    }

    public void Remove(long address)
    {
        if (Count > 0 && _notes.TryRemove(address, out _)) Interlocked.Decrement(ref _count);
    }
#pragma warning restore RS0030
}
