using System.Collections.Concurrent;
using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Storage.Pages;

/// <summary>The values of one state that its pages no longer have, and those of them that a peer has given back, until their page is written again. Any thread.</summary>
internal sealed class LostValues
{
    private readonly Table _lost = new(), _mended = new();

    /// <summary>One value that is lost, and where it lies; null: none is.</summary>
    public (Row Record, string Damage)? First => _lost.Count > 0 && _lost.Places.FirstOrDefault() is { } lost ? (lost.Record, lost.Damage) : null;

    /// <summary>Those that are not mended.</summary>
    public IEnumerable<Row> Records => _lost.Places.Select(static lost => lost.Record);

    public int Count => _lost.Count;

    public long MendedBytes => _mended.Places.Sum(static mended => Page.BytesOf(mended.Record));

    public void Add(in Row record, Page page, string damage) => _lost.Add(record.Address, new Place(record, page, damage));

    /// <summary>The version could be read after all, or has died.</summary>
    public void Remove(in Row record) => _lost.Remove(record.Address);

    /// <param name="record">One of <see cref="Records"/>, of this state or of one that it has replaced.</param>
    /// <param name="value">Comes to the record's digest.</param>
    /// <returns>False: it is not lost.</returns>
    public bool TryMend(in Row record, ReadOnlySpan<byte> value)
    {
        if (_lost.Find(record.Address) is not { } lost || !lost.Record.IsSameVersion(record)) return false;
        _mended.Add(record.Address, lost with { Value = value.ToArray() });
        Remove(record);
        return true;
    }

    /// <returns>The value; null: it is not among the mended ones.</returns>
    public ReadOnlyMemory<byte>? FindMended(long address) => _mended.Find(address)?.Value;

    /// <summary>Whether a page cannot be written again.</summary>
    public bool HasLostIn(Page page) => _lost.HasIn(page);

    /// <summary>Whether a start would find a value of a page lost.</summary>
    public bool LacksOnDisk(Page page) => _lost.HasIn(page) || _mended.HasIn(page);

    /// <summary>Forgets the versions that have died or moved. A reader of an older state may have met the damage after that. The snapshots' thread.</summary>
    public void KeepOnly(IReadOnlyList<Page> pages)
    {
        if (_lost.Count + _mended.Count == 0) return;
        HashSet<Page> present = [.. pages];
        foreach (Table table in new[] { _lost, _mended })
        {
            foreach (Place place in table.Places.Where(place => !place.Page.HasAlive(place.Record.Address) || !present.Contains(place.Page))) table.Remove(place.Record.Address);
        }
    }

    private sealed record Place(Row Record, Page Page, string Damage, ReadOnlyMemory<byte> Value = default);

    /// <summary>By address. It has a count of its own, so that an empty table costs one load, however large it has been.</summary>
    private sealed class Table
    {
        private readonly ConcurrentDictionary<long, Place> _places = new();
        private int _count;

        public int Count => Volatile.Read(ref _count);

        public IEnumerable<Place> Places => Count == 0 ? [] : _places.Select(static pair => pair.Value);

        public Place? Find(long address) => Count == 0 ? null : _places.GetValueOrDefault(address);

        public bool HasIn(Page page) => Count > 0 && Places.Any(place => place.Page == page);

#pragma warning disable RS0030 // Readers find damage too.
        public void Add(long address, Place place)
        {
            // Counted first, so that the count is never below the entries.
            Interlocked.Increment(ref _count);
            if (!_places.TryAdd(address, place)) Interlocked.Decrement(ref _count);
        }

        public void Remove(long address)
        {
            if (Count > 0 && _places.TryRemove(address, out _)) Interlocked.Decrement(ref _count);
        }
#pragma warning restore RS0030
    }
}
